package exception

// An Avoidance is a situation that a workload stays out of, so that no check can observe it. Unlike an exception,
// it has no uses to count.
type Avoidance struct {
	Situation string `json:"avoided"`
	Reason    string `json:"reason"`
}

// Avoided lists the situations that the workloads avoid.
var Avoided = []Avoidance{
	{"The clients of one branch do not use the nodes of another branch.",
		"The history of each branch is checked separately."},
	{"No store diverges in a run with a backup destination.",
		"A master cannot know that the state in its backup is wrong until the nodes have compared digests."},
	{"No object of the archive is damaged in a run with a disaster, and no history loses its start record entirely.",
		"An archive that has lost its end cannot show that the cluster was rolled back."},
	{"A run with users has no lease holders, lockers or MVCC watchers.",
		"These clients are anonymous. The whole-server simulation runs them with users."},
	{"No run combines lease reads with clocks that exceed their bound.",
		"Lease reads may then be stale."},
	{"No client calls a user function in a run that forwards all updates.",
		"Calls of user functions are never forwarded."},
}
