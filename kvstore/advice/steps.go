package advice

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

const etcdGuide = "docs/guides/etcd-binary.md"

// These steps occur in the messages of several packages.
var (
	// Status is the command that diagnoses a cluster.
	Status = remedy.Command("arakoon status")

	// Compact is the next step for an operator whose disk is filled by history that is not compacted
	// automatically.
	Compact = remedy.Do("run %s with the revision that %s shows",
		remedy.Command("etcdctl compact"), remedy.Command("etcdctl endpoint status -w json"))

	// ReduceData is the next step when the data exceeds its size limit.
	ReduceData = remedy.Do("find the largest prefixes with %s and delete keys, or raise %s",
		remedy.Command("arakoon top"), Option("max_data_bytes", "--quota-backend-bytes"))

	// SetDestination turns on continuous backup.
	SetDestination = remedy.Either(
		remedy.Do("set backup_destination in the configuration file of every node, and restart the nodes one by one"),
		remedy.Do("set ARAKOON_OPTION_BACKUP_DESTINATION on every member, and restart the members one by one"))

	// ListCurrentMembers is the next step for a node that knows none of the current voters.
	ListCurrentMembers = remedy.Either(
		remedy.Do("install its current bundle or configuration file, and restart it"),
		remedy.Do("restart it with the current members in --initial-cluster"))

	// UseHTTPS enables TLS in a cluster whose members have etcd's flags.
	UseHTTPS = remedy.Do("restart the members with https URLs and certificates (see %s)", etcdGuide)

	// EnableTLS enables TLS in any cluster.
	EnableTLS = remedy.Either(remedy.Command("arakoon tls init"), UseHTTPS)

	// WithoutFile is the next step after a command that needs a configuration file, which members with etcd's flags lack.
	WithoutFile = remedy.Do(`the members have no configuration file: see "Manage the cluster" in %s`, etcdGuide)

	// PassFile is the next step for a command that needs a configuration file and has none.
	PassFile = remedy.Either(remedy.Do("pass --config FILE"), WithoutFile)
)

// restore is the command that creates a cluster from a backup.
var restore = remedy.Either(remedy.Command("arakoon restore"), remedy.Command("arakoon restore --data-dir DIR"))

// readCopy gives access to the data of a node that can no longer join its cluster.
var readCopy = remedy.Do("run %s on a copy, with %s every node a new address",
	Recover("--clone"), Option("a configuration file that gives", "flags that give"))

// Option returns a part of a step, such as the name of a setting, that differs between the ways of starting a node.
func Option(inFile, flag string) remedy.Step {
	return remedy.Either(remedy.Do("%s", inFile), remedy.Do("%s", flag))
}

// Recover returns the command that recovers the cluster from a stopped node. The arguments follow "arakoon cluster
// recover", and usually begin with the name of that node.
func Recover(args ...string) remedy.Step {
	line := strings.Join(append([]string{"arakoon cluster recover"}, args...), " ")
	return remedy.Either(remedy.Command("%s", line), remedy.Command("%s --data-dir DIR", line))
}

// AddMember returns the step that makes a node a member. It begins with a command.
func AddMember(node string) remedy.Step {
	return remedy.Either(remedy.Command("arakoon member add %s", node),
		remedy.Do("%s, and start %s with an empty --data-dir", remedy.Command("etcdctl member add %s --peer-urls URL", node), node))
}

// AfterLostDisk returns the step that brings back a member whose disk was lost, provided that there is a master.
func AfterLostDisk(node string) remedy.Step {
	return remedy.Either(remedy.Command("arakoon install %s.bundle --update --start", node),
		remedy.Do("start %s with its usual flags and an empty --data-dir", node))
}

// PinCluster returns the step that keeps a node from bootstrapping a second cluster.
func PinCluster(incarnation string) remedy.Step {
	return remedy.Either(remedy.Do("set cluster_incarnation = %s in its [global] section", incarnation),
		remedy.Do("pass --initial-cluster-state existing"))
}

// fill replaces the placeholders in a step.
func fill(placeholders *strings.Replacer, step remedy.Step) remedy.Step {
	fillForm := func(template remedy.Form) remedy.Form {
		form := remedy.Form{Text: placeholders.Replace(template.Text)}
		for _, line := range template.Commands {
			form.Commands = append(form.Commands, placeholders.Replace(line))
		}
		return form
	}
	return remedy.Step{File: fillForm(step.File), Flags: fillForm(step.Flags)}
}
