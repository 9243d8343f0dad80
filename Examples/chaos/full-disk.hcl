summary = "A setting changes while the disk is full. The old value stays, and the new one follows later."

given { put = "config/color"  value = "blue" }

program "app" { command = "programs/settings.py" }
probe "color" { of = "app"  file = "$TMPDIR/color" }

step "full" { at = "5s"   fill_disk = "machine:app-1"  for = "30s" }
step        { at = "10s"  put = "config/color"         value = "green" }

expect { during = "full"  always = "value of color = blue" }
expect { after = "full"   that = "value of color = green"  within = "30s" }
