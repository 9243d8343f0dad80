// SPDX-License-Identifier: MIT

// Consulsim runs Go tests with the overlay that simulation tests need.
//
// Usage:
//
//	go tool consulsim test [go test flags] [packages]
//	go tool consulsim flags
//
// The command test runs go test. The command flags prints the build flag for an IDE, or for another tool that runs go
// test itself.
//
// The overlay consists of edited copies of some files of your Go installation, which doesn't change. It is kept in the
// user's cache folder. With a newer release of Go than this module knows, both commands print a warning, and run a
// self-test once.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"fakeconsul/internal/overlay"
)

const usage = `Usage:
  go tool consulsim test [go test flags] [packages]   runs go test with the overlay that simulation tests need
  go tool consulsim flags                             prints the build flag for an IDE`

func main() {
	log.SetFlags(0)
	log.SetPrefix("consulsim: ")

	var err error
	switch args := os.Args[1:]; {
	case len(args) > 0 && args[0] == "test":
		err = test(args[1:])
	case slices.Equal(args, []string{"flags"}):
		err = printFlags()
	default:
		fmt.Fprintln(os.Stderr, usage)
		os.Exit(2)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func test(args []string) error {
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(strings.TrimLeft(arg, "-")+"=", "overlay=") }) {
		return errors.New("go test accepts only one -overlay, and simulation tests need their own")
	}
	// The folder selects the toolchain, and go accepts this flag only as the first.
	if len(args) >= 2 && args[0] == "-C" {
		if err := os.Chdir(args[1]); err != nil {
			return err
		}
		args = args[2:]
	}
	generated, _, err := generate()
	if err != nil {
		return err
	}

	// go test doesn't see the files that a run reads, so it could reuse a result that is out of date.
	cmd := generated.Command("test", append([]string{"-count=1"}, args...)...)
	return syscall.Exec(cmd.Path, cmd.Args, cmd.Environ())
}

func printFlags() error {
	generated, toolchain, err := generate()
	if err != nil {
		return err
	}

	fmt.Println("-overlay=" + generated.File)
	if generated.GOROOT != toolchain.GOROOT {
		log.Printf("Go allows no overlay for a toolchain in the module cache. Also set GOROOT=%s, and use the go command "+
			"in its folder bin.", generated.GOROOT)
	}
	return nil
}

func generate() (overlay.Overlay, overlay.Toolchain, error) {
	toolchain, err := overlay.CurrentToolchain()
	if err != nil {
		return overlay.Overlay{}, toolchain, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return overlay.Overlay{}, toolchain, err
	}

	generated, err := overlay.Write(filepath.Join(cache, "fake-consul", "overlays"), toolchain, overlay.Edits)
	if err == nil && !toolchain.IsTested() {
		log.Printf("warning: this release of fake-consul has not been tested with %s. It continues if a self-test passes, "+
			"which takes a minute or two the first time.", toolchain.GOVERSION)
		err = generated.SelfTest(toolchain, overlay.Edits)
	}
	return generated, toolchain, err
}
