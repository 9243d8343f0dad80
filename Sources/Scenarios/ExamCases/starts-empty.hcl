about    = "The server starts again without its data. The index is lower from then on, also after new writes."
servers  = 1
clients  = 1
concerns = "blocking queries"
lasts    = "60s"

# The index gets high, and the program sees it.
step { at = "0s"  put        = "exam/filler"  times = 200  every = "10ms" }
step { at = "3s"  register   = "{service}" }
step { at = "4s"  deregister = "{service}" }

step { at = "8s"  fail = "starts-empty" }

# A query with the old index gets the lower one only when its wait ends. This ends the wait early.
step { at = "35s"  fail = "watches-abandoned" }
