summary = "A service's agent is replaced in a quorum loss. The service is back 30 seconds after the outage."

program "backend" { command = "programs/backend.py" }

step "outage" { at = "5s"   crash = "majority"     for = "40s" }
step          { at = "10s"  fail = "agent-replaced"  for = "20s" }

duration = "2m"
expect { after = "outage"  that = "instances of web = 1"  within = "30s" }
