// SPDX-License-Identifier: MIT

package runtime

import (
	"internal/runtime/atomic"
	"internal/stringslite"
	"unsafe"
)

// The process of a run has one P, and no preemption. So only the variable that sysmon reads needs synchronization.
var (
	// simSeed is zero unless this is the process of a run.
	simSeed uint64
	// simStart is the date at which the run starts, in seconds since 1970.
	simStart int64
	// simInitializing is true in the process of a run, until all packages are initialized.
	simInitializing bool
	// simPreemptionOffUntil is a real time. Afterwards, the watchdog can interrupt a goroutine that doesn't wait.
	simPreemptionOffUntil atomic.Int64
	// simOutsider stands in for the owner of goroutines that have no process. It is nil before and after the run.
	simOutsider any

	simLastInstant, simDraws uint64
)

// simInit reads the variable FAKE_CONSUL_GO_RUN, which holds the start and the seed. It runs before the allocator exists.
func simInit() {
	const prefix = "FAKE_CONSUL_GO_RUN="
	for i := argc + 1; argv != nil && argv_index(argv, i) != nil; i++ {
		entry := unsafe.String(argv_index(argv, i), findnull(argv_index(argv, i)))
		if value, ok := stringslite.CutPrefix(entry, prefix); ok {
			start, seed, _ := stringslite.Cut(value, ",")
			simStart, simSeed, simInitializing = int64(simParse(start)), simMix(simParse(seed))|1, true
		}
	}
}

func simParse(digits string) (n uint64) {
	for i := range len(digits) {
		n = n*10 + uint64(digits[i]-'0')
	}
	return n
}

// simBubble returns the run's bubble if the caller is inside.
//
//go:nosplit
func simBubble() *synctestBubble {
	if simSeed == 0 {
		return nil
	}
	return getg().bubble
}

func simIsIdle(w waitReason) bool {
	return simSeed != 0 && (w.isMutexWait() || w == waitReasonSyncWaitGroupWait ||
		w == waitReasonChanReceive || w == waitReasonChanSend || w == waitReasonSelect)
}

// Randomness

// simMix is the output function of SplitMix64.
//
//go:nosplit
func simMix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func simSeedHashes(seed *[32]byte) {
	for i := 0; simSeed != 0 && i < len(seed); i++ {
		seed[i] = byte(simMix(simSeed + uint64(i)))
	}
}

func simReseedHashes() {
	if simSeed != 0 {
		var seed [32]byte
		simSeedHashes(&seed)
		globalRand.state.Init(seed)
	}
}

// simRandOfInstant returns a number that depends only on the seed and the virtual time. Maps must not draw from a
// stream: the number of maps depends on caches, on the garbage collector and on -race, so it would shift the stream.
//
//go:nosplit
func simRandOfInstant() uint64 {
	if b := getg().bubble; b != nil {
		return simMix(simSeed + uint64(b.now))
	}
	return simSeed
}

// simRand draws from a stream that restarts at every instant. Removing a fault therefore changes only the numbers that
// are drawn at the instants that it affects.
//
//go:linkname simRand
func simRand() uint64 {
	if simSeed == 0 {
		return rand()
	}
	if getg().bubble == nil && simOutsider != nil {
		return simMix(uint64(nanotime())) // A goroutine from before the run must not shift the stream.
	}

	if instant := simRandOfInstant(); instant != simLastInstant {
		simLastInstant, simDraws = instant, 0
	}
	simDraws++
	return simMix(simLastInstant + simDraws)
}

func simCheapRand() uint32 {
	if simBubble() == nil {
		return cheaprand()
	}
	return uint32(simRand())
}

func simCheapRandN(n uint32) uint32 {
	return uint32(uint64(simCheapRand()) * uint64(n) >> 32)
}

// SimRand returns a seeded number, and false outside the process of a run.
func SimRand() (uint64, bool) {
	return simRand(), simSeed != 0
}

// Processes

// A simProcess is the runtime's part of a simulated process.
type simProcess struct {
	owner   any // the driver's part
	stopped bool
	held    gQueue // the goroutines that have been woken while the process was stopped
}

// SimOwner returns the driver's object for the calling goroutine, or nil unless a run is in progress. The other edited
// packages find their hooks on it with type assertions.
func SimOwner() any {
	if gp := getg(); gp.bubble != nil && gp.simProcess != nil {
		return gp.simProcess.owner
	}
	return simOutsider
}

// SimProcess returns the caller's process, or nil.
func SimProcess() interface{ Enter() } {
	if gp := getg(); gp.bubble != nil && gp.simProcess != nil {
		return gp.simProcess
	}
	return nil
}

// Enter moves the calling goroutine into the process, and waits until that runs.
func (p *simProcess) Enter() {
	getg().simProcess = p
	simAfterPark(getg(), waitReasonSleep)
}

// SetStopped stops or resumes the goroutines of the process.
func (p *simProcess) SetStopped(stopped bool) {
	p.stopped = stopped
	for !stopped && !p.held.empty() {
		goready(p.held.pop(), 0)
	}
}

// simAfterPark parks a goroutine again if its process is stopped. It lets the waiter of a mutex continue, because
// another process must have unlocked that mutex, and its other waiters would be stuck behind this one.
func simAfterPark(gp *g, reason waitReason) {
	if p := gp.simProcess; p != nil && p.stopped && gp.bubble != nil && reason.isIdleInSynctest() && !reason.isMutexWait() {
		p.held.pushBack(gp)
		gopark(nil, nil, waitReasonSleep, traceBlockSleep, 1)
	}
}

// simPanic reports a panic that nothing has recovered. It doesn't return in a simulated process.
func simPanic(value any) {
	if p, ok := SimOwner().(interface{ Panic(any) }); ok {
		p.Panic(value)
	}
}

// Mutexes

// A SimMutex records which processes hold a mutex, and which wait for it. That happens in the runtime, because the race
// detector would take the driver's own locking for synchronization between all users of all mutexes.
type SimMutex struct{ Address unsafe.Pointer }

// A simClaim lasts from a call of Lock or RLock until the matching unlock.
type simClaim struct {
	next    *simClaim
	mutex   SimMutex
	process *simProcess
	waiter  *g          // nil once the mutex is held
	stack   [32]uintptr // only set if the mutex had another claim
}

// These are linked lists, because the race detector observes append.
var simClaims, simFreeClaims *simClaim

// Request records that the caller may have to wait.
func (m SimMutex) Request() {
	gp := getg()
	if gp.bubble == nil || gp.simProcess == nil {
		return
	}

	claim := simFreeClaims
	if claim == nil {
		claim = new(simClaim)
	} else {
		simFreeClaims = claim.next
	}
	*claim = simClaim{mutex: m, process: gp.simProcess, waiter: gp}
	if m.find(func(*simClaim) bool { return true }) != nil {
		callers(1, claim.stack[:])
	}
	claim.next, simClaims = simClaims, claim
}

// Acquire records that the caller's request has succeeded.
func (m SimMutex) Acquire() {
	if link := m.find(func(c *simClaim) bool { return c.waiter == getg() }); link != nil {
		(*link).waiter = nil
	}
}

// AcquireIf records the result of TryLock.
func (m SimMutex) AcquireIf(ok *bool) {
	if *ok {
		m.Request()
		m.Acquire()
	}
}

// Release removes a claim of the caller's process, or else of any holder, because every goroutine may unlock a mutex.
func (m SimMutex) Release() {
	link := m.find(func(c *simClaim) bool { return c.waiter == nil && c.process == getg().simProcess })
	if link == nil {
		link = m.find(func(c *simClaim) bool { return c.waiter == nil })
	}
	if link != nil {
		claim := *link
		*link = claim.next
		claim.next, simFreeClaims = simFreeClaims, claim
	}
}

// find returns the link to the mutex's newest matching claim, or nil.
func (m SimMutex) find(matches func(*simClaim) bool) **simClaim {
	for link := &simClaims; *link != nil; link = &(*link).next {
		if (*link).mutex == m && matches(*link) {
			return link
		}
	}
	return nil
}

func (m SimMutex) isGlobal() bool {
	address, module := uintptr(m.Address), &firstmoduledata
	within := func(start, end uintptr) bool { return start <= address && address < end }
	return within(module.data, module.edata) || within(module.noptrdata, module.enoptrdata) ||
		within(module.bss, module.ebss) || within(module.noptrbss, module.enoptrbss)
}

// The driver

// FakeConsul returns the driver's interface to the runtime. It is a method of an arbitrary type, so that the driver can
// find it with a type assertion, and compiles without the overlay.
func (*Frames) FakeConsul() any { return new(simDriver) }

type simDriver struct{}

func (*simDriver) NewProcess(owner any) any { return &simProcess{owner: owner} }

func (*simDriver) Owner() any { return SimOwner() }

func (*simDriver) SetOutsider(outsider any) { simOutsider = outsider }

// OwnerOf returns the driver's object for a goroutine of the run, or nil.
func (*simDriver) OwnerOf(id uint64) (owner any) {
	forEachG(func(gp *g) {
		if gp.goid == id && gp.bubble != nil && gp.simProcess != nil {
			owner = gp.simProcess.owner
		}
	})
	return owner
}

// VisitMutexWaits calls visit for each goroutine of a running process that waits for the mutex of another process.
func (*simDriver) VisitMutexWaits(visit func(waiter, holder any, stack [32]uintptr, isGlobal bool)) {
	for claim := simClaims; claim != nil; claim = claim.next {
		if claim.waiter == nil || claim.process.stopped {
			continue
		}
		if link := claim.mutex.find(func(c *simClaim) bool { return c.waiter == nil && c.process != claim.process }); link != nil {
			visit(claim.process.owner, (*link).process.owner, claim.stack, claim.mutex.isGlobal())
		}
	}
}

// NextTimer returns the nanoseconds until the bubble's next timer, but at most limit. It can be too early.
func (*simDriver) NextTimer(limit int64) int64 {
	b := getg().bubble
	if next := b.timers.wakeTime(); next != 0 {
		return min(max(next-b.now, 1), limit)
	}
	return limit
}

// DisablePreemption makes the order of goroutines deterministic, for this many real nanoseconds.
func (*simDriver) DisablePreemption(duration int64) {
	// On a busy machine, sysmon can act long after it has read the variable. It holds this lock in between.
	lock(&sched.sysmonlock)
	simPreemptionOffUntil.Store(nanotime() + duration)
	gp := getg()
	gp.preempt, gp.stackguard0 = false, gp.stack.lo+stackGuard
	unlock(&sched.sysmonlock)

	// This counter decides when goroutines that have yielded run again. It has counted what happened before the run.
	gp.m.p.ptr().schedtick = 1
}
