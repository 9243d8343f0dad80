summary          = "Blocking queries return with a lower index than before, as after a snapshot restore. Unlike in a restore, no data is lost."
servers          = 1
required_feature = "blocking queries"
duration         = "35s"

step { at = "5s"  fail = "index-goes-back" }

# A query with the old index gets the lower one only when its wait expires. This ends the wait early.
step { at = "10s"  fail = "watches-abandoned" }
