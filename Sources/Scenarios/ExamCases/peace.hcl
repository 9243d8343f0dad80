about   = "Nothing goes wrong."
servers = 1
lasts   = "25s"
