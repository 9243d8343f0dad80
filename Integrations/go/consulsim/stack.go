// SPDX-License-Identifier: MIT

package consulsim

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const maxListedGoroutines = 20

var (
	buildInfo = sync.OnceValue(func() *debug.BuildInfo {
		if info, ok := debug.ReadBuildInfo(); ok {
			return info
		}
		return &debug.BuildInfo{}
	})

	ownPackage = reflect.TypeFor[T]().PkgPath()
	ownModule  = path.Dir(ownPackage)

	// These match the format of runtime.Stack, of crashes and of the race detector.
	framePattern  = regexp.MustCompile(`(?m)^ *(?:created by )?(\S+?)(?:\([^()]*\)| in goroutine \d+)?\n\s+(.+\.go:\d+)`)
	headerPattern = regexp.MustCompile(`^goroutine (\d+) \[([^,\]]+)`)
)

type frame struct {
	function string // with the package's path
	location string // a file's path and a line
}

// A stack lists the innermost frame first. Those of the goroutine's ancestors may follow its own.
type stack []frame

// callers returns the caller's stack, without its ancestors.
func callers() stack {
	var pcs [64]uintptr
	return stackOf(pcs[:runtime.Callers(2, pcs[:])])
}

func stackOf(pcs []uintptr) (s stack) {
	for frames := runtime.CallersFrames(pcs); ; {
		f, more := frames.Next()
		s = append(s, frame{f.Function, fmt.Sprintf("%s:%d", f.File, f.Line)})
		if !more {
			return s
		}
	}
}

func parseStack(text string) (s stack) {
	for _, match := range framePattern.FindAllStringSubmatch(text, -1) {
		// The frames beyond this one belong to the test function, which is the ancestor of every goroutine.
		if strings.HasPrefix(match[1], ownPackage+".execute") {
			break
		}
		s = append(s, frame{match[1], match[2]})
	}
	return s
}

// isUsers returns true for a frame in the module under test.
func (f frame) isUsers() bool {
	if f.isInTestFile() {
		return true
	}
	module := buildInfo().Main.Path
	return !f.isOurs() && (strings.HasPrefix(f.function, module+".") || strings.HasPrefix(f.function, module+"/"))
}

func (f frame) isInTestFile() bool { return strings.Contains(f.location, "_test.go:") }

func (f frame) isOnce() bool { return strings.HasPrefix(f.function, "sync.(*Once).") }

func (f frame) isOurs() bool {
	return strings.HasPrefix(f.function, ownPackage+".") || strings.HasPrefix(f.function, ownModule+".")
}

// isLibrary returns true for a frame in another module. The paths of the standard library start without a domain.
func (f frame) isLibrary() bool {
	root, _, hasSlash := strings.Cut(f.function, "/")
	return hasSlash && strings.Contains(root, ".") && !f.isUsers() && !f.isOurs()
}

// hasOwner returns true if the stack has a frame of the user's code, or of a library.
func (s stack) hasOwner() bool {
	return slices.ContainsFunc(s, frame.isUsers) || slices.ContainsFunc(s, frame.isLibrary)
}

// place returns the innermost line of the user's code, and that of a library that it has called.
func (s stack) place() string {
	user := slices.IndexFunc(s, frame.isUsers)
	library := slices.IndexFunc(s, frame.isLibrary)
	switch {
	case library >= 0 && user > library:
		return s[library].location + ", called from " + path.Base(s[user].location)
	case user >= 0:
		return path.Base(s[user].location)
	case library >= 0:
		return s[library].location
	}
	return "an unknown place"
}

// excerpt formats the frames outside the runtime and this package.
func (s stack) excerpt() string {
	var lines []string
	for _, f := range s {
		if f.isUsers() || !f.isOurs() && !strings.HasPrefix(f.function, "runtime.") {
			lines = append(lines, fmt.Sprintf("\n  %s\n      %s", f.function, f.location))
		}
	}
	return strings.Join(lines[:min(len(lines), maxCrashLines/2)], "")
}

type goroutine struct {
	id, state string
	// isBusy is true if the goroutine keeps virtual time from passing.
	isBusy         bool
	own, ancestors stack
	process        *incarnation // nil for the driver, and outside the run
}

func (g goroutine) stack() stack { return slices.Concat(g.own, g.ancestors) }

// goroutines returns the goroutines of the run, or else all others. It leaves out the caller.
func goroutines(ofRun bool) (all []goroutine) {
	buffer := make([]byte, 64<<20)
	for _, text := range strings.Split(string(buffer[:runtime.Stack(buffer, true)]), "\n\n")[1:] {
		header, _, _ := strings.Cut(text, "\n")
		if match := headerPattern.FindStringSubmatch(header); match != nil && strings.Contains(header, "synctest bubble") == ofRun {
			id, _ := strconv.ParseUint(match[1], 10, 64) // The pattern matches only digits.
			process, _ := simRuntime.OwnerOf(id).(*incarnation)
			own, ancestors, _ := strings.Cut(text, "\ncreated by ")
			all = append(all, goroutine{
				id:        match[1],
				state:     strings.TrimSuffix(match[2], " (durable)"),
				isBusy:    !strings.Contains(header, "(durable)"),
				own:       parseStack(own),
				ancestors: parseStack(ancestors),
				process:   process,
			})
		}
	}
	return all
}

func goroutineID() string {
	return headerPattern.FindStringSubmatch(string(debug.Stack()))[1]
}

// describeWaits lists where the goroutines of the user's code and its libraries wait, first those that need a mutex.
// It leaves out dead processes. The caller must hold the run's mutex.
func describeWaits() string {
	var mutexes, others []string
	for _, g := range goroutines(true) {
		if g.process == nil || g.process.state == dead || !g.own.hasOwner() {
			continue
		}

		line := fmt.Sprintf("\n  %v waits (%s) at %s", g.process, g.state, g.stack().place())
		if strings.Contains(g.state, "Mutex") {
			mutexes = append(mutexes, line)
		} else if !slices.Contains(others, line) {
			others = append(others, line)
		}
	}
	lines := append(mutexes, others...)
	return strings.Join(lines[:min(len(lines), maxListedGoroutines)], "")
}

// describeBusy lists the goroutines of the user's code and its libraries that don't wait in virtual time.
func describeBusy(ofRun bool) string {
	var lines []string
	for _, g := range goroutines(ofRun) {
		if g.isBusy && g.stack().hasOwner() {
			lines = append(lines, fmt.Sprintf("\n  a goroutine (%s) is at %s", g.state, g.stack().place()))
		}
	}
	return strings.Join(lines[:min(len(lines), maxListedGoroutines)], "")
}
