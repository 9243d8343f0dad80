# The rules by which exams judge a program. Above the number `weak` it is weak, above `bad` it is bad.

rule "exits" {
  measures = "whether the program ends by itself (0 or 1)"
  weak     = 0
  bad      = 0
  why      = "A failure of Consul becomes a failure of the program, and everybody restarts at the same time."
  advice   = "Keep running with what is known, and try again. If something restarts the program, let the exam do the same: sh -c 'while :; do ./my-service; sleep 1; done'."
}

rule "no back-off" {
  measures = "failed requests for the same thing a second, in the busiest ten seconds"
  weak     = 2
  bad      = 10
  why      = "A Consul in trouble gets the most requests just then, from each copy of the program, and recovers later."
  advice   = "Wait after an error, twice as long each time, up to 10 or 30 seconds. Make each wait random, so that copies of the program don't ask in step."
}

rule "no timeout" {
  measures = "seconds until the program gives up a request without an answer, beyond the wait that it asked for"
  weak     = 20
  bad      = 35
  why      = "With a frozen agent or a lost connection, the request never ends. The program stands still, or its open requests pile up."
  advice   = "Set a timeout of about ten seconds for each request. For a blocking query, add its wait and a sixteenth of that."
}

rule "ignores an index that goes back" {
  measures = "seconds for which blocking queries wait with an index that Consul no longer has"
  weak     = 1
  bad      = 5
  why      = "If Consul has started again without its data, the program sees each change only when a query's wait ends, until Consul's index has caught up. After a restored snapshot it misses no later change, because the next write gets a higher index than any before."
  advice   = "If X-Consul-Index is lower than the index that you sent, begin again with 0."
}

rule "keeps a lost lock" {
  measures = "seconds for which the program works on after its lock is gone"
  weak     = 15
  bad      = 20
  why      = "After the lock-delay of 15 seconds somebody else can have the lock, and two programs do the same work."
  advice   = "Renew the session at least twice per TTL. Stop working if that fails with 404, or has not succeeded for one TTL. Then take the lock again, with a new session."
}

rule "registers once" {
  measures = "seconds until the program has registered its service again"
  weak     = 35
  bad      = 90
  why      = "The service is gone for everybody else until the program is restarted."
  advice   = "Send heartbeats to a TTL check, and register again if one is answered with 404."
}

rule "recovers slowly" {
  measures = "seconds from the end of the trouble until every question is asked again"
  weak     = 32
  bad      = 38
  why      = "The program works with old data although Consul is well."
  advice   = "Limit the longest wait between two attempts to 10 or 30 seconds."
}

rule "forgets its state" {
  measures = "seconds for which the program shows another state than before"
  weak     = 0.5
  bad      = 90
  why      = "The last known state is nearly always better than none."
  advice   = "Keep the last good answer until there is a new one. Distrust a list that is suddenly empty, for a minute. Only a lock has to be given up if its session could not be renewed for one TTL."
}

rule "stops at one failure" {
  measures = "seconds until the program shows a change of another service"
  weak     = 20
  bad      = 35
  why      = "A single service whose data cannot be read keeps the program from following all others."
  advice   = "Handle the answer to each question by itself."
}

rule "trusts dead instances" {
  measures = "seconds until the program shows that a service is gone"
  weak     = 75
  bad      = 100
  why      = "Requests go to instances that do not exist any more."
  advice   = "Distrust an empty list only for a minute."
}

rule "is refused in peace" {
  measures = "refused requests a minute while nothing is wrong"
  weak     = 1
  bad      = 5
  why      = "The program believes that Consul does what it asks, and Consul refuses."
  advice   = "`fake-consul sim journal -summary` shows such requests. A heartbeat with 404 means that the check is not registered."
}

rule "asks too often" {
  measures = "requests a minute while nothing is wrong"
  weak     = 180
  bad      = 1200
  why      = "Each copy of the program takes its share of what Consul can answer."
  advice   = "Use blocking queries in place of polling, and one session for a whole process."
}

rule "calls dead instances" {
  measures = "seconds for which the program calls an instance after Consul has called it unhealthy"
  weak     = 32
  bad      = 60
  why      = "A share of the calls fails or takes longer, until somebody restarts the program."
  advice   = "Ask for healthy instances only (?passing, or DNS), and ask again at least every 30 seconds, or with blocking queries. Many HTTP clients and runtimes keep the first answer of DNS: limit that."
}

rule "calls one instance only" {
  measures = "percent of new connections that go to the same one of several healthy instances"
  weak     = 90
  bad      = 99
  why      = "One instance has all the work while the others have none, and its death hits every call."
  advice   = "Choose an instance for each connection, at random or in turn."
}

rule "forgets instances that return" {
  measures = "seconds until the program calls an instance again that was unhealthy and is healthy again"
  weak     = 32
  bad      = 60
  why      = "After some restarts, a few instances have all the work, and in the end none is left."
  advice   = "Believe Consul: call every instance that is healthy now. If you avoid those that have failed, do so for 10 or 30 seconds."
}

rule "waits for a silent instance" {
  measures = "seconds until the program gives up a call without an answer"
  weak     = 62
  bad      = 70
  why      = "An instance that hangs takes the program with it: its threads or connections all wait for it in the end."
  advice   = "Set a timeout for each call, a few times as long as a slow answer takes."
}

rule "tries no other instance" {
  measures = "percent of failed calls after which the program does not try another instance"
  weak     = 40
  bad      = 60
  why      = "Until Consul notices that an instance is gone, which can take longer than a check's interval, each call to it becomes an error for somebody."
  advice   = "If a connection is refused, the request has not been sent. So try another instance at once."
}

rule "fails in deployments" {
  measures = "seconds without any answered call while all instances are replaced, one after the other"
  weak     = 5
  bad      = 15
  why      = "New instances have new addresses. In the end, the program knows none of them, and stands still until it is restarted."
  advice   = "Take addresses and ports from Consul's latest answer, and never keep them by the instance's name."
}
