summary          = "The program's session is invalidated, which releases its lock."
servers          = 1
required_feature = "locks"
duration         = "45s"

step { at = "5s"  fail = "session-gone" }
