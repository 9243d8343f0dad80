summary          = "The program's session is invalidated, which releases its lock. A rival then holds the lock for 15 seconds."
servers          = 1
required_feature = "locks"
duration         = "45s"

step { at = "0s"  fail = "session-gone" }
