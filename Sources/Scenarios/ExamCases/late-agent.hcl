summary            = "The program starts while the agent is down. The agent starts 20 seconds later."
servers            = 1
clients            = 1
program_start_time = "7s"

step { at = "5s"  for = "22s"  crash = "{agent}" }
