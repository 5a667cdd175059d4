package monitoring

import "context"

// provocation is a fault that must make a rule fire. Those of one cluster take turns.
type provocation struct {
	rule, cluster, how string
	// provoke may return a repair with an error, too. Its context ends before the repair.
	provoke func(context.Context, *target) (repair, error)
}

// repair ends a fault.
type repair func(context.Context) error

// diskCluster is the cluster whose victim has a file system of its own.
const diskCluster = "disks"

var provocations = []provocation{
	{"ArakoonNodeDown", "votes", "kill -9 of a follower", killing(victim)},
	{"ArakoonNoVoteToSpare", "votes", "kill -9 of one of three", killing(victim)},
	{"ArakoonNoMaster", "votes", "kill -9 of two of three", killing(second, victim)},
	{"ArakoonVoterWithoutVote", "votes", "a disk wiped while another node is down", wipeWithoutMajority},
	{"ArakoonMasterChangesOften", "orders", "master release, again and again", releaseOften},
	{"ArakoonCertificate", "orders", "tls renew --days 10", shortCertificates},
	{"ArakoonCertificate", "orders", "a peer restarted without TLS", peerWithoutTLS},
	{"ArakoonMemberChangeStuck", "orders", "member promote of a learner that is down", promoteDeadLearner},
	{"ArakoonFollowerLags", diskCluster, "a follower's file system frozen, under load", freeze},
	{"ArakoonDiskSlow", diskCluster, "file system frozen", freeze},
	{"ArakoonDiskSlow", diskCluster, "file system frozen for 0.8 s at a time", stutter},
	{"ArakoonDiskNearlyFull", diskCluster, "a file leaves 15% of the disk", leaving(diskSize * 15 / 100)},
	{"ArakoonDiskFull", diskCluster, "a file leaves 1 MiB of the disk", leaving(1 << 20)},
	{"ArakoonFileLost", "files", "the store's file moved away", moveStore},
	{"ArakoonFileDescriptors", "files", "200 clients at a limit of 256 files", exhaustDescriptors},
	{"ArakoonDataDamaged", "files", "a value overwritten in the store's file, then read", damageStore},
	{"ArakoonDataDamaged", "files", "values overwritten in the node's memory", damageMemory},
}
