summary        = "Servers that started out on 1.16 are upgraded, then all rolled back at once. Their logs still have the old format, so no key is lost."
servers        = 3
consul_version = "1.16"
duration       = "90s"

step { at = "1s"   upgrade = "servers"  to    = "1.22"  down = "1s" }
step { at = "50s"  put     = "color"    value = "blue" }
step { at = "60s"  upgrade = "s1"       to    = "1.16"  waits = false }
step { at = "60s"  upgrade = "s2"       to    = "1.16"  waits = false }
step { at = "60s"  upgrade = "s3"       to    = "1.16"  waits = false }

expect { that = "value of color = blue" }
