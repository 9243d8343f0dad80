// SPDX-License-Identifier: MIT

// Package binary finds the fake-consul binary, and builds its command lines.
package binary

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Version is the release of fake-consul that this module belongs to.
const Version = "0.1.0"

const installation = "To install fake-consul " + Version + ", run `pip install ./Integrations/python` in a clone of " +
	"that release, or add the clone's folder bin to your PATH. To use another copy, set FAKE_CONSUL_BINARY to its path."

var (
	versionPattern = regexp.MustCompile(`simulated by fake-consul (\S+)`)
	checked        sync.Map // the paths of the binaries that have the right version
)

// Find returns the path of the binary, or an error that says how to install the right one.
func Find() (string, error) {
	path, err := exec.LookPath(cmp.Or(os.Getenv("FAKE_CONSUL_BINARY"), "fake-consul"))
	if err != nil {
		return "", fmt.Errorf("the fake-consul binary is missing: %w\n%s", err, installation)
	}
	if _, ok := checked.Load(path); ok {
		return path, nil
	}

	output, err := exec.Command(path, "version").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s version: %w\n%s%s", path, err, output, installation)
	}
	match := versionPattern.FindSubmatch(output)
	if match == nil {
		return "", fmt.Errorf("%s is not fake-consul\n%s", path, installation)
	}
	if string(match[1]) != Version {
		return "", fmt.Errorf("%s is fake-consul %s, but this Go module needs %s\n%s", path, match[1], Version, installation)
	}

	checked.Store(path, true)
	return path, nil
}

// Cluster holds the settings that test servers and simulation tests have in common. Zero selects a default.
type Cluster struct {
	DefaultServers   int
	Servers, Clients int
	Instances        map[string]int
	InstanceTags     map[string][]string
	ConsulVersion    string
	ACL, HCL         string
	Args             []string
}

// Flags returns the flags for the cluster. The prefix is "-sim-" or "-", depending on the command.
func (c Cluster) Flags(prefix string) []string {
	flags := []string{fmt.Sprintf("-hcl=simulation { default_servers = %d }", c.DefaultServers)}
	if c.Servers != 0 {
		flags = append(flags, fmt.Sprintf("%sservers=%d", prefix, c.Servers))
	}
	if c.Clients != 0 {
		flags = append(flags, fmt.Sprintf("%sclients=%d", prefix, c.Clients))
	}
	if len(c.Instances) > 0 {
		var counts []string
		for _, service := range slices.Sorted(maps.Keys(c.Instances)) {
			counts = append(counts, fmt.Sprintf("%s=%d", service, c.Instances[service]))
		}
		flags = append(flags, prefix+"instances="+strings.Join(counts, ","))
	}
	for _, service := range slices.Sorted(maps.Keys(c.InstanceTags)) {
		var tags []string
		for _, tag := range c.InstanceTags[service] {
			tags = append(tags, strconv.Quote(tag))
		}
		flags = append(flags, fmt.Sprintf("-hcl=simulation { instances %q { tags = [%s] } }", service, strings.Join(tags, ", ")))
	}
	if c.ConsulVersion != "" {
		flags = append(flags, prefix+"consul-version="+c.ConsulVersion)
	}
	if c.ACL != "" {
		flags = append(flags, prefix+"acl="+c.ACL)
	}
	if c.HCL != "" {
		flags = append(flags, "-hcl="+c.HCL)
	}
	return append(flags, c.Args...)
}
