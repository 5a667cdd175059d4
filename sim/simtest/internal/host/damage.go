package host

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// damagedFile is the file of the log without which a node cannot start.
const damagedFile = "ID"

// damage describes a fault that has made the files of a node unreadable.
type damage struct {
	at         int64
	asideFiles int // number of files that the node had set aside before
}

// DamageFiles kills the named node and makes its files unreadable, so that it must rejoin without them.
// It does nothing and returns false if the cluster cannot spare the node.
func (c *Cluster) DamageFiles(name string) (damaged bool) {
	n := c.named(name)
	c.act(func() { damaged = c.damageFiles(n, false) })
	return damaged
}

// loseOrDamageDisk is the random fault of kind LostDisks. A second node may fail together with damaged
// files. The master then still holds its lease, but the files may be needed for a majority.
func (c *Cluster) loseOrDamageDisk(d time.Duration, n *node, r draw) {
	if r.Below(2) == 0 {
		c.loseDisk(n)
		return
	}
	n = choice.Pick(r.Stream, c.nodes...)
	if c.damageFiles(n, r.Below(2) == 0) && c.injector.kinds&Crashes != 0 && r.Below(3) != 0 {
		c.kill(d, choice.Pick(r.Stream, c.except([]*node{n})...))
	}
}

func (c *Cluster) damageFiles(n *node, remove bool) bool {
	if !c.maySpareVoter() {
		return false
	}
	c.logFault("%s: restarted with unreadable files", list([]*node{n}))
	n.crash(trace.Crash)
	n.noteLoss()
	var err error
	if remove {
		err = n.disk.Lose(damagedFile)
	} else {
		size, _ := n.disk.DurableSize(damagedFile)
		err = n.disk.Damage(damagedFile, 0, int(size), func(b []byte) { clear(b) })
	}
	if err == nil { // a file with writes that are not durable yet cannot be damaged
		n.damage = &damage{at: c.Now(), asideFiles: n.asideFiles()}
	}
	c.after(time.Millisecond, n.startIfDue)
	return err == nil
}

// AsideFiles returns the number of unreadable files that the named node has set aside.
func (c *Cluster) AsideFiles(name string) (count int) {
	n := c.named(name)
	c.act(func() { count = n.asideFiles() })
	return count
}

func (n *node) asideFiles() int {
	names, _ := n.disk.List(".") // the root directory always exists
	return len(slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "unusable") }))
}

// checkRejoin is called whenever a node has opened its files. A node may give up damaged files only
// after a majority without it has responded, so such a majority must have run since the damage.
func (n *node) checkRejoin() {
	c := n.c
	d := n.damage
	n.damage = nil
	if d == nil || n.asideFiles() == d.asideFiles {
		return
	}
	c.logEvent("%s: set its unreadable files aside, and rejoins empty", n.name)
	ran := slices.DeleteFunc(c.except([]*node{n}), func(o *node) bool { return o.process == nil && o.exitedAt <= d.at })
	if len(ran) <= len(c.nodes)/2 {
		c.abandonLater(fmt.Sprintf("simtest: node %s gave up its unreadable files, although only %d of the other nodes "+
			"have run since the damage.\nNext: report this as a bug in Arakoon, and include the test and the seed.",
			n.name, len(ran)))
	}
}
