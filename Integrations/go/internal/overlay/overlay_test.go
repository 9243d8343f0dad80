// SPDX-License-Identifier: MIT

package overlay

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var testsEdits = flag.Bool("edits", false, "check that each edit's test fails without it, which takes many builds")

func toolchain(t *testing.T) Toolchain {
	t.Helper()
	current, err := CurrentToolchain()
	if err != nil {
		t.Fatal(err)
	}
	return current
}

func expectError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Fatalf("got the error %v, want one with %q", err, part)
	}
}

func TestOldOrUnknownReleaseIsRejectedByName(t *testing.T) {
	for _, release := range []string{"go1.24.9", "devel go1.26-abcdef"} {
		_, err := Write(t.TempDir(), Toolchain{GOVERSION: release}, Edits)
		expectError(t, err, "don't support "+release)
	}
}

func TestNewReleaseNeedsTheSelfTest(t *testing.T) {
	t.Setenv("FAKE_CONSUL_SEEDS", "for the user's tests")
	future := toolchain(t)
	future.GOVERSION = "go1.99rc1"
	generated, err := Write(t.TempDir(), future, Edits)
	if err != nil || future.IsTested() {
		t.Fatalf("got the error %v, and IsTested is %v", err, future.IsTested())
	}

	missing := []Edit{{Test: "TestMissing"}}
	expectError(t, generated.SelfTest(future, missing), "the self-test lacks TestMissing")
	broken := Overlay{File: generated.File + ".missing", GOROOT: generated.GOROOT}
	expectError(t, broken.SelfTest(future, Edits), "don't support go1.99rc1: the self-test failed")
	if err := generated.SelfTest(future, Edits[:1]); err != nil {
		t.Fatal(err)
	}
	if err := generated.SelfTest(future, missing); err != nil {
		t.Fatalf("the pass was not remembered: %v", err)
	}
}

func TestEditFollowsMovedCode(t *testing.T) {
	moved := prepend("os/former.go", "Exit", "edited()").orIn("os/proc.go")
	files, err := generate(filepath.Join(toolchain(t).GOROOT, "src"), []Edit{{changes: []change{moved}}})
	if err != nil || !strings.Contains(files["os/proc.go"], "edited()") {
		t.Fatalf("the file was not edited: %v", err)
	}
}

func TestPatternMustMatchOnce(t *testing.T) {
	for _, pattern := range []string{"nonsense", "func"} {
		_, err := Write(t.TempDir(), toolchain(t), []Edit{{changes: []change{replace("os/proc.go", pattern, "")}}})
		expectError(t, err, "matches of "+pattern)
	}
}

func TestEditsKeepLineNumbers(t *testing.T) {
	src := filepath.Join(toolchain(t).GOROOT, "src")
	files, err := generate(src, Edits)
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range files {
		original, err := os.ReadFile(filepath.Join(src, path))
		if isAdded := filepath.Base(path) == "fakeconsul.go"; isAdded != os.IsNotExist(err) {
			t.Errorf("%s: %v", path, err)
		} else if !isAdded && strings.Count(text, "\n") != strings.Count(string(original), "\n") {
			t.Errorf("%s has a different number of lines", path)
		}
	}
}

func TestToolchainInModuleCache(t *testing.T) {
	downloaded := toolchain(t)
	downloaded.GOMODCACHE = filepath.Dir(downloaded.GOROOT)
	t.Setenv("GOMODCACHE", downloaded.GOMODCACHE)

	generated, err := Write(t.TempDir(), downloaded, Edits)
	if err != nil {
		t.Fatal(err)
	}
	output, err := generated.Command("list", "-f", "{{.GoFiles}}", "time").CombinedOutput()
	if err != nil || !strings.Contains(string(output), "fakeconsul.go") {
		t.Fatalf("%v: %s", err, output)
	}
}

func TestSimulationWithoutOverlayNamesTheCommand(t *testing.T) {
	output, _ := exec.Command("go", "test", "-run", "^TestExample$", "fakeconsul/consulsim").CombinedOutput()
	if want := "go tool consulsim test -run '^TestExample$' fakeconsul/consulsim"; !strings.Contains(string(output), want) {
		t.Fatalf("got %s", output)
	}
}

func TestEachEditIsNeeded(t *testing.T) {
	if !*testsEdits {
		t.Skip("needs -edits")
	}
	cache := t.TempDir()
	for i, edit := range Edits {
		t.Run(edit.Test, func(t *testing.T) {
			generated, err := Write(cache, toolchain(t), slices.Delete(slices.Clone(Edits), i, i+1))
			if err != nil {
				t.Fatal(err)
			}
			args := []string{"-vet=off", "-run", edit.Test, "fakeconsul/consulsim"}
			if strings.Contains(edit.Reason, "-race") {
				args = append(args, "-race")
			}
			if output, _ := generated.Command("test", args...).CombinedOutput(); !strings.Contains(string(output), "--- FAIL: Test") {
				t.Errorf("the test doesn't fail without this edit: %s\n%s", edit.Reason, output)
			}
		})
	}
}
