summary = "The agent freezes for longer than the program's timeouts: it accepts connections but does not respond."
servers = 1
clients = 1

step { at = "5s"  for = "50s"  pause = "{agent}" }

# A blocking query with a long wait would not notice the freeze, unless its response is due meanwhile.
step { at = "6s"  fail = "watches-abandoned" }
