summary = "The leader freezes for a moment, and another server is elected. No page is due."
clients = 3

given { register = "web"  instances = 3 }

step { at = "10s"  pause = "leader"  for = "20s" }

expect { never = "alerts > 0" }
expect { that = "elections >= 1" }
