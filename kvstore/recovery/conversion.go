package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// This file converts the data directories of a stopped etcd cluster. One member, the founder, restores its
// database as a new cluster, and the others join that cluster empty. Each member passes through three states:
//
//	offered    etcd's directory is untouched, so the operator can still start etcd on it
//	disabled   etcd's directory is renamed, and conversionMarker exists
//	converted  the node has joined the cluster, and conversionMarker is removed
//
// A member disables its directory once all members have made offers from which a founder can be chosen. The
// founder acts only once all members are disabled, because until then etcd could run again on a majority, and
// acknowledge updates that the founder's database lacks. A disabled directory never changes, so the choice, which
// is a function of all directories, is the same on every member and after every crash.
const (
	conversionMarker = "CONVERSION"
	markerText       = "This node is converting etcd's data. It removes this file itself.\n"

	// guardFile locks etcd out between the rename of its directory and the creation of the placeholder. etcd takes that
	// name for the directory of its former proxy mode, and releases 3.5 to 3.7 refuse to start if it is a regular file.
	guardFile = "proxy"
	guardText = "This file makes etcd refuse to start while Arakoon converts its data. See docs/guides/etcd-binary.md.\n"
)

// Conversion converts the etcd directory of one member. It is not safe for concurrent use.
type Conversion struct {
	// Offer describes the directory. Step sets its field Disabled.
	Offer Offer

	home    disk.Disk
	layout  Layout
	restore RestoreOptions
	began   time.Time // of the first Step
}

// outsiderGracePeriod is the time for which a restored member looks for the nodes that only its flags list. Members
// that were restored as separate clusters, and are started together, would otherwise each create a cluster before
// they notice each other.
const outsiderGracePeriod = 2 * time.Second

// BeginConversion resumes or begins a conversion. home is the data directory, and offer.Disabled must be true if
// EtcdDir has already been renamed. restore must specify the Backup, the ClusterID, the Store, and the Files that
// the layout implies. The caller must keep etcd from opening the directory. A disabled member whose files already
// belong to a cluster (see ClusterOf) needs no Conversion.
//
// It returns an error that wraps disk.ErrFull if the copy of the data would not fit. Every member needs that copy, and
// once all have made their offers, none of them can start etcd without manual work.
func BeginConversion(home disk.Disk, layout Layout, offer Offer, restore RestoreOptions) (*Conversion, error) {
	c := &Conversion{Offer: offer, home: home, layout: layout, restore: restore}
	if offer.Disabled {
		// The previous process may have died before the rename was durable. Peers must not see the offer until it is.
		return c, layout.LockOutEtcd(home)
	}
	found, err := stateFiles(restore.Files)
	if len(found) > 0 {
		// Either may be outdated, for example after an incomplete way back to etcd.
		return nil, remedy.Wrap(fmt.Errorf("the directory holds etcd's data in %s, and also %s from Arakoon",
			EtcdDir, found[0].Path),
			remedy.Do("to use etcd's data, move everything but its snap and wal to a safe place, also from "+
				"--wal-dir. To use Arakoon's data, move those two away"))
	}
	// A previous process may have died between the creation of the guard and the rename.
	if err := errors.Join(err, removeGuard(home)); err != nil {
		return nil, err
	}
	bytes, _, err := restore.Backup.keySpace.Check(func(Step, int64, int64) error { return nil })
	if err != nil {
		return nil, err
	}
	return c, checkSpace(restore.Files, bytes)
}

// Converting reports whether a conversion has begun in the data directory, and FinishConversion has not been called.
// Such a node must not bootstrap a cluster, and its flags may not list all members.
func Converting(home disk.Disk) (bool, error) { return disk.Exists(home, conversionMarker) }

// FinishConversion makes the node ignore etcd's files from now on. It must be called once the node belongs to a
// cluster. Otherwise members whose own files are lost later would convert the outdated directories again.
func FinishConversion(home disk.Disk) error {
	return removeDurably(replica.File{Disk: home, Path: guardFile}, replica.File{Disk: home, Path: conversionMarker})
}

// Verdict is the result of Conversion.Step.
type Verdict struct {
	// ClusterID is the ID of the cluster in which the node must start now. It is empty while the node must wait.
	ClusterID string
	// Missing lists the members that have made no offer. If there are none, it lists the other nodes that may
	// still respond.
	Missing []Peer
	// Founder names the chosen member, or is empty.
	Founder string
	// Refused is true if Step has failed because the offers are unacceptable. The other members then fail for
	// the same reason.
	Refused bool
}

// Step advances the conversion as far as the responses of the peers permit. They must include all other members of
// the etcd cluster, and may be outdated. If this member is the founder, Step restores the database, for which now
// is the wall-clock time. After an error, the node must exit.
func (c *Conversion) Step(peers []Peer, now time.Time, random func([]byte)) (v Verdict, err error) {
	// Only the founder can have created a cluster among the members, and it has waited for this directory.
	joinable := slices.IndexFunc(peers, func(p Peer) bool { return p.IsMember && p.ClusterID != "" })
	if joinable >= 0 && c.Offer.Disabled {
		return Verdict{ClusterID: peers[joinable].ClusterID}, nil
	}
	offers, missing, err := collectOffers(c.Offer, peers)
	if err == nil && len(missing) == 0 {
		missing = c.awaitedOutsiders(peers, now)
	}
	if err == nil && len(missing) == 0 {
		v.Founder, err = chooseFounder(offers)
	}
	if v.Founder == "" {
		return Verdict{Missing: missing, Refused: err != nil && len(peers) > 0}, err
	}
	if err := c.disable(now); err != nil {
		return v, remedy.Wrap(fmt.Errorf("cannot disable etcd's directory: %w", err),
			remedy.Do("correct the cause, and start the node again"))
	}
	stillOffered := func(o Offer) bool { return o.Name != c.Offer.Name && !o.Disabled }
	if v.Founder != c.Offer.Name || slices.ContainsFunc(offers, stillOffered) {
		return v, nil
	}
	v.ClusterID = c.restore.ClusterID
	return v, c.found(offers, now, random)
}

// awaitedOutsiders returns the peers that only the flags list, unless outsiderGracePeriod has passed or does not apply.
func (c *Conversion) awaitedOutsiders(peers []Peer, now time.Time) []Peer {
	if c.began.IsZero() {
		c.began = now
	}
	// A clock that is set back ends the wait too.
	if !c.Offer.Restored || c.Offer.Disabled || now.Sub(c.began).Abs() >= outsiderGracePeriod {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return p.IsMember })
}

func (c *Conversion) disable(now time.Time) error {
	if c.Offer.Disabled {
		return nil
	}
	// An operator has replaced EtcdDir if an earlier conversion has left its directory.
	err := c.home.Rename(DisabledEtcdDir, DisabledEtcdDir+now.UTC().Format(".20060102T150405.000Z"))
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	// The marker must be durable first. Otherwise a node could find neither the marker nor EtcdDir, and would
	// start empty. The guard must also be durable first, because etcd would start empty too.
	err = errors.Join(writeDurably(c.home, conversionMarker, markerText), writeDurably(c.home, guardFile, guardText))
	if err == nil {
		err = c.home.Rename(EtcdDir, DisabledEtcdDir)
	}
	if err != nil {
		return errors.Join(err, removeGuard(c.home))
	}
	if err := c.layout.LockOutEtcd(c.home); err != nil {
		return err
	}
	c.Offer.Disabled = true
	return nil
}

func removeGuard(home disk.Disk) error {
	return removeDurably(replica.File{Disk: home, Path: guardFile})
}

// found creates the new cluster by restoring the database. Its members are those that have made the offers. If the
// process crashes before the store is in place, this member remains disabled and is chosen as the founder again.
func (c *Conversion) found(offers []Offer, now time.Time, random func([]byte)) (err error) {
	o := c.restore
	o.Founder = c.Offer.Name
	for _, offer := range offers {
		o.HeldVersion = min(cmp.Or(o.HeldVersion, core.Version), cmp.Or(offer.HeldVersion, core.Version))
		member := core.Member{Name: offer.Name, EtcdID: offer.ID, Address: offer.Address}
		if offer.Learner {
			o.Learners = append(o.Learners, member)
		} else {
			o.Voters = append(o.Voters, member)
		}
	}
	r, err := BeginRestore(o)
	if err != nil {
		return err
	}
	if err = r.Prepare(random); err == nil {
		_, err = r.Commit(now, random)
	}
	return errors.Join(err, r.Close())
}
