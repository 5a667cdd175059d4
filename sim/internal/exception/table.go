package exception

// Exceptions for wrong clocks.
var (
	ClockDrift = define(Exception{
		Name:   "clock-drift",
		Checks: []string{"one-lease-holder", "linearizable"},
		Rule:   "Only one node serves consistent reads, and it has applied every acknowledged update.",
		Period: "The whole of a run with the option drift, which no seed selects.",
		Reason: "Leases rely on the bound on clock drift. Such a run shows that the checks notice its violation.",
	})
)
