// SPDX-License-Identifier: MIT

package server

import (
	"testing"
	"time"

	"fakeconsul"
	"github.com/hashicorp/consul/api"
	"github.com/stretchr/testify/require"
)

func TestLockWaitsForItsHolder(t *testing.T) {
	cluster := fakeconsul.Start(t, fakeconsul.Config{})
	client, err := api.NewClient(&api.Config{Address: cluster.Addr})
	require.NoError(t, err)
	lock, err := client.LockOpts(&api.LockOptions{Key: "leader", LockTryOnce: true, LockWaitTime: time.Second})
	require.NoError(t, err)

	rival := cluster.HoldLock("leader", "rival")
	lost, err := lock.Lock(nil)
	require.NoError(t, err)
	require.Nil(t, lost, "it got the lock, although the rival holds it")

	cluster.EndSession(rival)
	lost, err = lock.Lock(nil)
	require.NoError(t, err)
	require.NotNil(t, lost)

	holder, _ := cluster.Committed().Pair("leader")
	cluster.EndSession(holder.Session)
	<-lost
}
