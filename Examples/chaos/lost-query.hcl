summary = "One blocking query vanishes. The program still gets the next value."

given { put = "config/color"  value = "blue" }

program "app" { command = "programs/settings.py" }
probe "color" { of = "app"  file = "$TMPDIR/color" }

step          { wire = { match = { method = "GET"  path = "/v1/kv/*" }  action = "hang"  count = 1 } }
step "change" { at = "30s"  put = "config/color"  value = "green" }

expect { after = "change"  that = "value of color = green"  within = "1m" }
