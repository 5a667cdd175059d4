package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

func TestJobMeter_ReportsRateAndRemainingTime(t *testing.T) {
	var m jobMeter
	at := time.Unix(100, 0)
	require.Equal(t, []admin.JobPage{{Job: "checkpoint", Done: 100, Total: 1000, Percent: 10}}, m.read(at, []jobProgress{{"checkpoint", 100, 1000}}),
		"at first sight nobody knows how fast it is")
	require.Equal(t, []admin.JobPage{{Job: "checkpoint", Done: 300, Total: 1000, Percent: 30, Rate: 50, ETA: 14}},
		m.read(at.Add(4*time.Second), []jobProgress{{"checkpoint", 300, 1000}}))
	again := m.read(at.Add(6*time.Second), []jobProgress{{"checkpoint", 10, 500}})
	require.Zero(t, again[0].Rate, "a new one of the same name")
	require.Empty(t, m.read(at.Add(7*time.Second), nil))
	later := m.read(at.Add(9*time.Second), []jobProgress{{"checkpoint", 20, 500}})
	require.Zero(t, later[0].Rate)
	endless := m.read(at.Add(10*time.Second), []jobProgress{{"serve", 5, 0}})
	require.Equal(t, []admin.JobPage{{Job: "serve", Done: 5}}, endless)
}

func TestJobsOf_NamesTheRunningJobs(t *testing.T) {
	st := replica.Status{Applied: 50, ReplayFrom: 40, ReplayThrough: 90, Commit: 90}
	require.Equal(t, []jobProgress{{"replay", 10, 50}}, jobsOf(&st))
	st = replica.Status{Applied: 100, Commit: 100 + catchUpLag}
	require.Empty(t, jobsOf(&st))
	st.Commit++
	require.Equal(t, []jobProgress{{"catch up", 100, 101 + uint64(catchUpLag)}}, jobsOf(&st))
	st = replica.Status{Install: replica.InstallStatus{Running: true, From: "n2", Entries: 7, TotalEntries: 20}, Exports: 1, ChunksSent: 9}
	require.Equal(t, []jobProgress{{"install snapshot from n2", 7, 20}, {"serve snapshot", 9, 0}}, jobsOf(&st))
}
