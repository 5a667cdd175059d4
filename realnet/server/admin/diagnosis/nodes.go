package diagnosis

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// eachHealth returns a check that passes the health report of each responding node to the function about.
// That function returns nil if it finds no problem.
func eachHealth(about func(name string, h *clusterinfo.Health) *finding) check {
	return func(c *Cluster) (all []finding) {
		for _, r := range c.Nodes {
			if r.Health() == nil {
				continue
			}
			if f := about(r.Name, r.Health()); f != nil {
				f.Nodes = []string{r.Name}
				all = append(all, *f)
			}
		}
		return all
	}
}

// when returns a new finding if the argument holds is true, and nil otherwise.
func when(holds bool, severity Severity, what string, next remedy.Step) *finding {
	if !holds {
		return nil
	}
	return &finding{Severity: severity, Summary: what, Next: next}
}

func diverged(name string, h *clusterinfo.Health) *finding {
	return when(h.Diverged, Critical, "The state of "+name+" differs from that of the other nodes, so it is not serving requests",
		advice.Diverged)
}

// repairing reports a node that is repairing its files. The damage is critical if no intact copy is
// available, or if the node would lose data by stopping.
func repairing(name string, h *clusterinfo.Health) *finding {
	severity := Warning
	if h.RepairStuck || h.LostFile {
		severity = Critical
	}
	repair := h.Steps.Message(h.Repair)
	if repair.Next.IsZero() && !h.RepairStuck {
		repair.Next = remedy.Do("wait, and do not stop other nodes")
	}
	return when(h.Repair != "", severity, name+" reports: "+repair.Problem, repair.Next)
}

func incidents(name string, h *clusterinfo.Health) *finding {
	severity := Warning
	var summaries []string
	for _, kind := range h.Incidents {
		summaries = append(summaries, replica.IncidentKind(kind).Summary())
		if replica.IncidentKind(kind) == replica.IncidentWritesLost {
			severity = Critical
		}
	}
	return when(len(summaries) > 0, severity, name+" reports an incident: "+strings.Join(summaries, ", "),
		remedy.Do("read the details in %s or in its log, and then run %s",
			nodeStatus(name), remedy.Command("arakoon node acknowledge %s", name)))
}

// freeSpace returns the next step for a node whose disk is full or nearly full. Deleting etcd keys
// frees nothing while their history is kept.
func freeSpace(h *clusterinfo.Health) remedy.Step {
	if h.KeptHistory > 0 {
		return remedy.Do("the history of the etcd key space takes up %s and automatic compaction is off: %s, or enlarge the disk",
			Bytes(h.KeptHistory), advice.Compact)
	}
	return remedy.Do("free space on the disk, enlarge it, or delete keys")
}

func diskLow(name string, h *clusterinfo.Health) *finding {
	return when(h.DiskLow, Critical, "The disk of "+name+" is full: while it is master, it refuses updates that need space", freeSpace(h))
}

func sizeExceeded(name string, h *clusterinfo.Health) *finding {
	return when(h.SizeExceeded, Critical, "The data exceeds the size limit of "+name+", which refuses updates that add data",
		advice.ReduceData)
}

// diskNearlyFull warns if less than 10% of a node's disk is free.
func diskNearlyFull(name string, h *clusterinfo.Health) *finding {
	return when(!h.DiskLow && h.DiskFree > 0 && h.DiskFree < h.DiskSize/10, Warning,
		fmt.Sprintf("The disk of %s is nearly full: %s of %s are free", name, Bytes(h.DiskFree), Bytes(h.DiskSize)), freeSpace(h))
}

func hanging(name string, h *clusterinfo.Health) *finding {
	return when(h.Hanging != "", Warning, name+" is stalled: "+h.Hanging, remedy.Do("check its disk and the load on its machine"))
}

func tooLarge(name string, h *clusterinfo.Health) *finding {
	return when(h.TooLarge != "", Warning, name+" "+h.TooLarge,
		remedy.Do("give the node more memory, or request less data at a time. Its log names the client"))
}

func damaged(name string, h *clusterinfo.Health) *finding {
	return when(h.Damaged && !h.VoteLost && h.Repair == "", Warning, name+" has detected corruption in its files",
		remedy.Do(`see "Damaged store or log" in docs/operations/repair.md`))
}

// withoutVotes reports the nodes that cannot vote. Waiting helps only if a master can promote them.
// Otherwise noMaster names the next step.
func withoutVotes(c *Cluster) []finding {
	next := remedy.Do("wait, and do not restart other nodes. It regains its vote automatically once it has caught up")
	if c.master() == nil {
		next = remedy.Do("keep its files, and follow the advice about the missing master")
	}
	return eachHealth(func(name string, h *clusterinfo.Health) *finding { return withoutVote(name, h, next) })(c)
}

func withoutVote(name string, h *clusterinfo.Health, next remedy.Step) *finding {
	if h.Vote == core.VoteRetired.String() {
		next = advice.LostVote(replica.VoterStatus{Name: name, Vote: core.VoteRetired})
	}
	return when(h.VoteLost && h.Undecided == 0 && h.Vote != core.VoteObsolete.String(), Warning,
		fmt.Sprintf("%s has no vote (%s)", name, h.Vote), next)
}

// waiting returns the reason why a node cannot participate fully.
// It skips the causes that other checks report: a lost vote, a diverged state,
// datacentres or voters for which the cluster waits, and a missing copy of the data.
func waiting(m *clusterinfo.Membership) []remedy.Message {
	h := m.Health
	if h.Waiting == h.Repair || h.VoteLost || h.Diverged || h.Undecided != 0 || len(h.Awaited)+h.JoinsNeeded > 0 ||
		h.Forming || h.NoCopy && m.Master == "" {
		return nil
	}
	return []remedy.Message{whyWaiting(h)}
}

func whyWaiting(h *clusterinfo.Health) remedy.Message { return h.Steps.Message(h.Waiting) }

func fenced(m *clusterinfo.Membership) []remedy.Message {
	if m.Health.Vote != core.VoteObsolete.String() || m.Health.StoppedByConflict() {
		return nil
	}
	return messages(m.Health.Steps, cmp.Or(m.Health.Waiting, "this node is fenced"))
}

// behind reports a node that lags. It skips a node that is waiting, because that node may be unable to catch
// up.
func behind(name string, h *clusterinfo.Health) *finding {
	return when(h.Behind && !h.VoteLost && h.Waiting == "", Warning,
		fmt.Sprintf("%s is catching up and is %d instances behind", name, h.Lag),
		remedy.Do("wait. Run %s to see the remaining time", nodeStatus(name)))
}

// detachedLearners reports the learners that are behind and do not know it. brokenLinks covers voters.
func detachedLearners(c *Cluster) (all []finding) {
	for _, r := range c.Nodes {
		h := r.Health()
		// A node that has just started has not heard from the master yet.
		started := h != nil && time.Duration(h.UpSeconds)*time.Second > r.leasePeriod()
		if started && !r.Voter && h.Lag == 0 && c.Lag(&r) > 0 && c.membership().Find(r.Name) != nil {
			all = append(all, finding{Warning,
				fmt.Sprintf("%s is %d instances behind, and has no contact with the master", r.Name, c.Lag(&r)),
				remedy.Do("check its messaging port. If its configuration lacks the current voters, %s", advice.ListCurrentMembers),
				[]string{r.Name}})
		}
	}
	return all
}

// unexplainedChecks reports the nodes that are not ready although no finding gives a reason.
func (c *Cluster) unexplainedChecks(found []finding) []finding {
	return eachHealth(func(name string, h *clusterinfo.Health) *finding {
		explains := func(f finding) bool { return f.Severity >= Warning && slices.Contains(f.Nodes, name) }
		return when(len(h.FailedChecks) > 0 && c.master() != nil && !slices.ContainsFunc(found, explains), Warning,
			name+" is not ready (failed checks: "+list(h.FailedChecks)+")", remedy.Do("for the reason, run %s", nodeStatus(name)))
	})(c)
}

// unresponsiveNodes reports the nodes that did not respond on their client port. A node that is
// still connected as a peer is not described as down.
func unresponsiveNodes(c *Cluster) (all []finding) {
	for _, r := range c.Nodes {
		if r.Response != nil || c.silent() {
			continue
		}
		next := remedy.Do("start it, or check its machine and network")
		if c.master() != nil && r.Returning {
			next = remedy.Do("%s. If this former voter will not return: %s", next, removeMember(r.Name))
		} else if c.master() != nil { // only a master can give an empty node a vote
			next = remedy.Do("%s. After a lost disk: %s", next, advice.AfterLostDisk(r.Name))
		}
		f := finding{Warning, r.Name + " is down or unreachable", next, []string{r.Name}}
		if errors.As(r.Err, new(*certs.Error)) {
			f.describe(remedy.Split(r.Err).After(r.Name + " cannot be checked: "))
			// etcd's flags often give a node no certificate that the client ports of its peers accept.
			if r.Connected && r.UsesEtcdFlags() && !c.outside {
				f.Severity = Notice
				f.Next = remedy.Do("run %s, which queries each node with your own certificate", advice.Status)
			}
		} else if r.Connected {
			f.Summary = r.Name + " is connected to " + c.Local.Source + ", but its client port does not respond from here"
			f.Next = remedy.Do("check for a firewall, a tunnel that leads to only one node, or a stalled process or machine")
		} else if r.Disconnected > 0 {
			f.Summary = r.Name + " has been down or unreachable for " + Duration(r.Disconnected)
		}
		all = append(all, f)
	}
	return all
}

// unreachableNodes reports voters that are running and able to vote, but whose votes the master cannot count for
// another reason than a broken link. If there is no master, the local node's view is used.
func unreachableNodes(c *Cluster) (all []finding) {
	ms := c.membership()
	for _, r := range c.Nodes {
		m := ms.Find(r.Name)
		if m != nil && m.Voter && !m.Votes && r.Response != nil && !r.lacksVote() &&
			!(c.ableToVote(&r) && strings.HasPrefix(m.Note, NoteUnreachable)) {
			all = append(all, finding{Warning, fmt.Sprintf("%s is running, but %s cannot count its vote (%s)", r.Name, ms.Source, m.Note),
				remedy.Do("if this persists, check its log and its messaging port"), []string{r.Name}})
		}
	}
	return all
}

// brokenLinks reports each working voter to which other voters cannot connect. Followers exchange almost no
// messages, so a broken link between them has no other symptom until the master fails.
func brokenLinks(c *Cluster) (all []finding) {
	for _, to := range c.filter(c.ableToVote) {
		from := c.names(func(r *Report) bool {
			return r.Voter && c.belongs(r) && r.Response.Find(to.Name) != nil &&
				strings.HasPrefix(r.Response.Find(to.Name).Note, NoteUnreachable)
		})
		if len(from) > 0 {
			all = append(all, finding{Warning, fmt.Sprintf("%s is running, but %s cannot connect to it", to.Name, list(from)),
				remedy.Do("check the firewall and the route from %s to port %d of %s. The reason is in the log of %s",
					list(from), to.MessagingPort, to.Name, from[0]), append([]string{to.Name}, from...)})
		}
	}
	return all
}

// messages restores the messages of a report from their texts.
func messages(steps remedy.Steps, texts ...string) (all []remedy.Message) {
	for _, text := range texts {
		all = append(all, steps.Message(text))
	}
	return all
}

func refusedByTLS(m *clusterinfo.Membership) []remedy.Message {
	return messages(m.Protection.Steps, m.Protection.Refusals...)
}

func otherProblems(m *clusterinfo.Membership) []remedy.Message {
	p := &m.Protection
	certificates := slices.DeleteFunc(slices.Clone(p.Warnings), func(w string) bool { return slices.Contains(p.Refusals, w) })
	return slices.Concat(messages(m.Health.Steps, m.Health.Clock), messages(p.Steps, certificates...),
		messages(m.Health.Steps, m.Health.Problems...))
}

func differences(m *clusterinfo.Membership) []remedy.Message {
	return messages(nil, m.Health.Differences...)
}

func hold(m *clusterinfo.Membership) []remedy.Message {
	return []remedy.Message{advice.Hold(m.Health.HeldVersion, m.Health.Version)}
}

// reported returns a check that quotes the nodes' own messages. Identical messages from several nodes are
// merged into one finding.
func reported(severity Severity, messagesOf func(*clusterinfo.Membership) []remedy.Message) check {
	return func(c *Cluster) (all []finding) {
		byText := map[string]remedy.Message{}
		texts, nodes := c.Collect(func(m *clusterinfo.Membership) (texts []string) {
			for _, message := range messagesOf(m) {
				texts = append(texts, message.String())
				byText[message.String()] = message
			}
			return texts
		})
		for _, text := range texts {
			names := nodes[text]
			message := byText[text].After(list(names) + pluralize(names, " reports: ", " report: "))
			all = append(all, finding{severity, message.Problem, message.Next, names})
		}
		return all
	}
}

// Collect calls the function messages for each response. It returns the distinct messages that are not empty,
// in the order of their first appearance, and the names of the nodes for each of them.
func (c *Cluster) Collect(messages func(*clusterinfo.Membership) []string) (texts []string, nodes map[string][]string) {
	nodes = map[string][]string{}
	for _, r := range c.Nodes {
		if r.Response == nil {
			continue
		}
		for _, text := range messages(r.Response) {
			if text != "" && nodes[text] == nil {
				texts = append(texts, text)
			}
			nodes[text] = slices.Compact(append(nodes[text], r.Name)) // two certificates may cause one message
		}
	}
	return texts, nodes
}
