datacenter = "ish-chat-dc1"
