summary          = "Blocking queries return with a lower index than before, as after a snapshot restore. Unlike in a restore, no data is lost."
servers          = 1
required_feature = "blocking queries"
duration         = "35s"

step { at = "5s"  fail = "index-goes-back" }
