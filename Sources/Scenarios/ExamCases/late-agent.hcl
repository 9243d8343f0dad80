about          = "The program starts while the agent is down, and the agent comes 20 seconds later."
servers        = 1
clients        = 1
starts_program = "7s"

step { at = "5s"  for = "22s"  crash = "clients" }
