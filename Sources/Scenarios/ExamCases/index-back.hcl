summary          = "An operator restores a snapshot. Blocking queries return with a lower index than before."
servers          = 1
required_feature = "blocking queries"
duration         = "35s"

step { at = "5s"  fail = "index-goes-back" }
