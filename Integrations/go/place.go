// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"fmt"
	"net/url"
)

// A Place says where a service instance is: [At] an agent, or [In] a datacenter.
type Place interface {
	field() (name, value string)
}

// At names an agent, as in At("c2") or At("s1.dc2").
type At string

// In names a datacenter, as in In("dc2"). Without it, methods use the first datacenter, unless they say otherwise.
type In string

func (a At) field() (name, value string) { return "agent", string(a) }
func (i In) field() (name, value string) { return "datacenter", string(i) }

// parameters holds the fields of a request to the control API, for its body or its query.
type parameters map[string]any

// locate adds the places to the fields.
func locate[P Place](fields parameters, places []P) parameters {
	for _, place := range places {
		name, value := place.field()
		fields[name] = value
	}
	return fields
}

func (p parameters) query() string {
	query := url.Values{}
	for name, value := range p {
		query.Set(name, fmt.Sprint(value))
	}
	return "?" + query.Encode()
}
