about          = "Servers that began with 1.22 all go back to 1.16 at once. It can't read their logs, and starts empty without a warning."
servers        = 3
consul_version = "1.22"
lasts          = "1m"

given { put = "color"  value = "blue" }

step { at = "5s"  upgrade = "s1"  to = "1.16"  waits = false }
step { at = "5s"  upgrade = "s2"  to = "1.16"  waits = false }
step { at = "5s"  upgrade = "s3"  to = "1.16"  waits = false }

expect { that = "leader elected" }
expect { that = "value of color != blue" }
