about    = "The program's session is gone, and its lock with it."
servers  = 1
concerns = "locks"
lasts    = "45s"

step { at = "5s"  fail = "session-gone" }
