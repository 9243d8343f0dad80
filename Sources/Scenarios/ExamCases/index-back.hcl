about    = "Somebody restores a snapshot. Blocking queries return, with a lower index than before."
servers  = 1
concerns = "blocking queries"
lasts    = "35s"

step { at = "5s"  fail = "index-goes-back" }
