summary = "The network splits in two, with servers and clients on both sides. Only one side can write, and only one worker holds the lock."
servers = 5
clients = 4

load "orders" { writers = 4  rate = "1/s"        keys  = "orders/" }
load "audit"  { readers = 4  rate = "1/s"        keys  = "orders/"  consistency = "consistent" }
load "jobs"   { lockers = 4  lock = "jobs/lock"  hold_time = "1m" }

step { at = "10s"  partition = [["leader,follower,c1,c2"]]  for = "1m" }

expect { that   = "leader elected"       within = "20s" }
expect { that   = "holders of jobs = 1"  within = "1m" }
expect { always = "holders of jobs <= 1" }
