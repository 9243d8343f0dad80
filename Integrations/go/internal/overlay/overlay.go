// SPDX-License-Identifier: MIT

// Package overlay generates the file for `go test -overlay` that simulation tests need.
//
// The overlay replaces some files of the standard library with edited copies, which are made from the user's own Go
// installation. It also adds the files in the folder _std. The installation itself is never changed.
package overlay

import (
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// releases lists the Go releases with which the edits have been tested. See CONTRIBUTING.md before you add one.
var releases = []string{"go1.25", "go1.26"}

//go:embed _std
var additions embed.FS

// A Toolchain is a Go installation, as `go env` describes it.
type Toolchain struct {
	GOROOT, GOVERSION, GOMODCACHE string
}

// CurrentToolchain returns the toolchain that the go command uses in the working directory.
func CurrentToolchain() (Toolchain, error) {
	cmd := exec.Command("go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE")
	cmd.Stderr = os.Stderr
	output, err := cmd.Output()
	if err != nil {
		return Toolchain{}, fmt.Errorf("go env: %w", err)
	}

	var toolchain Toolchain
	return toolchain, json.Unmarshal(output, &toolchain)
}

// release returns a name such as "go1.26", or "" if the version has an unknown format.
func (t Toolchain) release() string {
	name, _, _ := strings.Cut(t.GOVERSION, " ")
	return version.Lang(name)
}

// IsTested reports whether the edits have been tested with this release. Otherwise, call [Overlay.SelfTest].
func (t Toolchain) IsTested() bool { return slices.Contains(releases, t.release()) }

func (t Toolchain) unsupported(reason error) error {
	return fmt.Errorf("simulation tests don't support %s: %w\nSelect %s with GOTOOLCHAIN, as in GOTOOLCHAIN=%s.0",
		t.GOVERSION, reason, strings.Join(releases, " or "), releases[len(releases)-1])
}

// An Overlay is a generated overlay.
type Overlay struct {
	// File is the value of the flag -overlay.
	File string
	// GOROOT is the path at which the overlay expects the toolchain. The go command rejects an overlay for files in the
	// module cache, so for a toolchain that it has downloaded, this is a symbolic link.
	GOROOT string
}

// Command returns a go command that uses the overlay, such as Command("test", "./...").
func (o Overlay) Command(subcommand string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(o.GOROOT, "bin", "go"), append([]string{subcommand, "-overlay=" + o.File}, args...)...)
	cmd.Env = append(os.Environ(), "GOROOT="+o.GOROOT, "GOTOOLCHAIN=local")
	return cmd
}

// Write generates an overlay in a subfolder of cache, unless an equal one is already there. Several processes may call
// it at once.
func Write(cache string, toolchain Toolchain, edits []Edit) (Overlay, error) {
	if version.Compare(toolchain.release(), releases[0]) < 0 {
		return Overlay{}, toolchain.unsupported(fmt.Errorf("they need %s or later", releases[0]))
	}

	files, err := generate(filepath.Join(toolchain.GOROOT, "src"), edits)
	if err != nil {
		return Overlay{}, toolchain.unsupported(err)
	}

	hash := sha256.Sum256(fmt.Append(nil, toolchain, files))
	folder := filepath.Join(cache, fmt.Sprintf("%s-%x", toolchain.release(), hash[:8]))
	overlay := Overlay{File: filepath.Join(folder, "overlay.json"), GOROOT: toolchain.GOROOT}
	if path, err := filepath.Rel(toolchain.GOMODCACHE, toolchain.GOROOT); err == nil && filepath.IsLocal(path) {
		overlay.GOROOT = filepath.Join(folder, "goroot")
	}
	if exists(overlay.File) {
		return overlay, nil
	}
	return overlay, overlay.store(files, toolchain)
}

// generate returns the text of each edited or added file, by its path below the folder src.
func generate(src string, edits []Edit) (map[string]string, error) {
	changes := slices.Clone(foundation)
	for _, edit := range edits {
		changes = append(changes, edit.changes...)
	}

	files := map[string]string{}
	for _, c := range changes {
		if c.movedTo != "" && !exists(filepath.Join(src, c.file)) {
			c.file = c.movedTo
		}
		if _, ok := files[c.file]; !ok {
			text, err := os.ReadFile(filepath.Join(src, c.file))
			if err != nil {
				return nil, err
			}
			files[c.file] = string(text)
		}

		pattern := regexp.MustCompile(c.pattern)
		if n := len(pattern.FindAllStringIndex(files[c.file], -1)); n == 0 || n > 1 && !c.everyMatch {
			return nil, fmt.Errorf("%s has %d matches of %s", c.file, n, c.pattern)
		}
		files[c.file] = pattern.ReplaceAllString(files[c.file], c.replacement)
	}

	return files, fs.WalkDir(additions, "_std", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		target := strings.TrimPrefix(path, "_std/")
		if !exists(filepath.Join(src, filepath.Dir(target))) {
			return nil // Only other releases have this package.
		}
		text, err := additions.ReadFile(path)
		files[target] = string(text)
		return err
	})
}

// store fills a temporary folder, and renames it, so that no reader sees half of an overlay.
func (o Overlay) store(files map[string]string, toolchain Toolchain) error {
	folder := filepath.Dir(o.File)
	if err := os.MkdirAll(filepath.Dir(folder), 0o777); err != nil {
		return err
	}
	draft, err := os.MkdirTemp(filepath.Dir(folder), "draft-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(draft)

	if o.GOROOT != toolchain.GOROOT {
		if err := os.Symlink(toolchain.GOROOT, filepath.Join(draft, filepath.Base(o.GOROOT))); err != nil {
			return err
		}
	}

	replacements := map[string]string{}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		name := strings.ReplaceAll(path, "/", "_")
		replacements[filepath.Join(o.GOROOT, "src", path)] = filepath.Join(folder, name)
		if err := os.WriteFile(filepath.Join(draft, name), []byte(files[path]), 0o666); err != nil {
			return err
		}
	}
	index, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(draft, filepath.Base(o.File)), index, 0o666); err != nil {
		return err
	}

	err = os.Rename(draft, folder)
	if exists(o.File) {
		return nil // Another process may have been faster.
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
