package core

// Obstacle is the reason why the master refuses or delays a change of membership. The fields that
// apply are listed with each ObstacleKind.
type Obstacle struct {
	Kind        ObstacleKind
	Node, Other string // names of nodes
	Datacentre  string
	// Down lists the voters that are not responding or are behind.
	Down []string
	// Have and Total measure progress or a share, in a unit that depends on Kind.
	Have, Total uint64
	// Applicant is set in a pending Outcome. It names the node whose vote the request waits for.
	Applicant string
}

// ObstacleKind classifies an Obstacle. Its value is a short label for programmers. Package
// kvstore/advice has the explanation for operators, and needs a text for each new kind.
type ObstacleKind string

// These obstacles concern the request itself.
const (
	ObstacleMalformed      ObstacleKind = "malformed request"
	ObstacleOtherChange    ObstacleKind = "another change is in progress" // Node is waiting for its vote
	ObstacleRemoveUnknown  ObstacleKind = "no such member to remove"      // Node
	ObstaclePromoteUnknown ObstacleKind = "no such member to promote"     // Node
	ObstacleNotVoter       ObstacleKind = "no such voter to replace"      // Node
	ObstacleAlreadyVoter   ObstacleKind = "already a voter"               // Node
	ObstacleAlreadyLearner ObstacleKind = "already a learner"             // Node
	ObstacleSameAddress    ObstacleKind = "address in use"                // Node has the address of Other
	ObstacleTooLarge       ObstacleKind = "membership too large"

	// These occur only for a request with a call number.
	ObstacleUnknownID       ObstacleKind = "no member has this ID"
	ObstacleTooManyLearners ObstacleKind = "too many learners"
	ObstacleOldVersion      ObstacleKind = "a node runs an older release"
)

// These obstacles mean that the cluster could not commit the change, or could not operate after it.
const (
	ObstacleLastVoter      ObstacleKind = "last voter" // Node
	ObstacleTooManyVoters  ObstacleKind = "too many voters"
	ObstacleNoQuorum       ObstacleKind = "no live quorum"       // Down
	ObstacleNoQuorumAfter  ObstacleKind = "no live quorum after" // Down, and Have of Total voters would be live
	ObstacleNoCandidate    ObstacleKind = "no node may lead"
	ObstacleNoSuccessor    ObstacleKind = "no node is ready to lead"
	ObstacleNoDatacentre   ObstacleKind = "voter without a datacentre"      // Node
	ObstacleOnlyWitness    ObstacleKind = "datacentre without a full voter" // Datacentre has only the witness Node
	ObstacleDatacentreDown ObstacleKind = "datacentre not responding"       // Datacentre
)

// These obstacles delay the vote of a node.
const (
	ObstacleNotResponding   ObstacleKind = "not responding" // Node
	ObstacleRetiredDisk     ObstacleKind = "retired disk"   // Node
	ObstacleForeignLog      ObstacleKind = "log of another branch"
	ObstacleCatchingUp      ObstacleKind = "catching up" // the node has applied instance Have of Total
	ObstacleDamagedLog      ObstacleKind = "damaged log"
	ObstacleComparingDigest ObstacleKind = "comparing digests"
	ObstacleOldDiskAlive    ObstacleKind = "the voting disk is alive"
	ObstacleCommitting      ObstacleKind = "promotion in flight"
)

// outcome returns the Outcome of a request that o refuses or delays.
func (o Obstacle) outcome(reason Reason) Outcome {
	return Outcome{Reason: reason, Text: string(o.Kind), Obstacle: &o}
}
