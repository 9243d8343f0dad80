summary          = "The server restarts without its data. The index stays lower than before, even after new writes."
servers          = 1
clients          = 1
required_feature = "blocking queries"
duration         = "60s"

# Raise the index, and let the program see it.
step { at = "0s"  put        = "exam/filler"  times = 200  every = "10ms" }
step { at = "3s"  register   = "{service}" }
step { at = "4s"  deregister = "{service}" }

step { at = "8s"  fail = "starts-empty" }

# A query with the old index gets the lower one only when its wait expires. This ends the wait early.
step { at = "35s"  fail = "watches-abandoned" }
