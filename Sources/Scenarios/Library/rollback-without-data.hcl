summary        = "Servers that started out on 1.22 are all rolled back to 1.16 at once. That release can't read their logs, and silently starts empty."
servers        = 3
consul_version = "1.22"
duration       = "1m"

given { put = "color"  value = "blue" }

step { at = "5s"  upgrade = "s1"  to = "1.16"  waits = false }
step { at = "5s"  upgrade = "s2"  to = "1.16"  waits = false }
step { at = "5s"  upgrade = "s3"  to = "1.16"  waits = false }

expect { that = "leader elected" }
expect { that = "value of color != blue" }
