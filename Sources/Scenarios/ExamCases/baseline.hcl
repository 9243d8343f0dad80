summary  = "The program runs without faults."
servers  = 1
duration = "25s"
