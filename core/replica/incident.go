package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Incident is an event that an operator must learn of, even if the node has healed itself since. It
// is kept in the log directory, survives restarts and set-asides, and is reported in Status until
// Acknowledge is called.
type Incident struct {
	Kind IncidentKind
	// Text describes the event and its consequences.
	Text string
	// ID distinguishes incidents of one kind. An incident is ignored if one with the same kind and
	// ID was recorded before, even if that one has been acknowledged. The default is Text.
	ID string
}

// IncidentKind classifies incidents. It appears in JSON output and as the label of a metric.
type IncidentKind string

const (
	// IncidentWritesLost means that acknowledged writes may have been lost. Only release 0.3.0 recorded it.
	IncidentWritesLost IncidentKind = "writes_lost"
	// IncidentFilesSetAside means that the node has set its files aside without any loss to the
	// cluster. The files take up space until an operator removes them.
	IncidentFilesSetAside IncidentKind = "files_set_aside"
	// IncidentArchiveAhead means that the backup archive holds entries that are not part of the log.
	IncidentArchiveAhead IncidentKind = "archive_ahead"
	// IncidentCalled means that another cluster has called a node that has bootstrapped a cluster by itself.
	IncidentCalled IncidentKind = "called_by_other_cluster"
	// IncidentRecordLost means that the record of earlier incidents was unreadable.
	IncidentRecordLost IncidentKind = "record_lost"
)

// Summary describes the kind in a few words, without any detail of a particular incident.
func (k IncidentKind) Summary() string {
	switch k {
	case IncidentWritesLost:
		return "acknowledged writes may have been lost"
	case IncidentArchiveAhead:
		return "the backup archive holds writes that the cluster lacks"
	default:
		return strings.ReplaceAll(string(k), "_", " ")
	}
}

const (
	// MaxIncidents is the number of incidents that a node remembers, including acknowledged ones.
	MaxIncidents = 32
	// maxIncidentText is the length in bytes at which the strings of an incident are cut off.
	maxIncidentText = 2000
	// incidentRetry is the pause after a failed write of the incident file.
	incidentRetry = time.Second
)

// incidents tracks the incident file and the writes to it.
type incidents struct {
	activityBase
	file    *incidentFile // current contents, which may not be durable yet
	dirty   bool          // true if file has changes that no job has begun to write
	retryAt core.Time
	failure error // error of the last write if that write will be repeated, or nil
	// requests holds the tags of the Acknowledge requests that wait for the next write.
	requests []any
}

func (in *incidents) describe(_ core.Time, s *Status) {
	s.Incidents = in.file.open()
	if in.failure != nil {
		s.MaintenanceError = "cannot write the file " + incidentName + ": " + in.failure.Error()
	}
}

// record reports an incident in Status from now on, and makes it durable in the background
// or, at the latest, in Close. Recording the same incident again has no effect.
func (in *incidents) record(now core.Time, incident Incident) {
	if in.file.add(incident) {
		in.dirty = true
		in.retryAt = now
	}
}

// noteSolitude makes a change of core.Node.Solitude durable in the same way as an incident.
func (in *incidents) noteSolitude(now core.Time) {
	if solitude := in.r.node.Solitude(); solitude != in.file.solitude {
		in.file.solitude = solitude
		in.dirty = true
		in.retryAt = now
	}
}

// noteDissenters makes a change of core.Node.Dissenters durable in the same way as an incident. The store cannot
// record it, because a node may stop before its next checkpoint.
func (in *incidents) noteDissenters(now core.Time) {
	var disks []core.Incarnation
	for _, v := range in.r.node.Dissenters() {
		disks = append(disks, v.Incarnation)
	}
	if version, _ := in.r.node.Version(); version >= core.DisputeSince && !slices.Equal(disks, in.file.dissenters) {
		in.file.dissenters = disks
		in.dirty = true
		in.retryAt = now
	}
}

// Acknowledge clears all incidents of this node. The Response is delivered once the change is
// durable. Its Result is the []Incident that were cleared. After an error, they are still reported.
func (r *Replica) Acknowledge(now core.Time, tag any) {
	r.incidents.requests = append(r.incidents.requests, tag)
	r.incidents.retryAt = now
}

// due returns the time at which to write the incident file, or core.Never.
func (in *incidents) due(core.Time) core.Time {
	if in.busy() || !in.dirty && len(in.requests) == 0 {
		return core.Never
	}
	return in.retryAt
}

// start starts a job that replaces the incident file, if one is due.
func (in *incidents) start(now core.Time) {
	if in.file.joins && !in.r.node.Cluster().IsZero() {
		in.file.joins = false // the log now holds the cluster's genesis
		in.dirty = true
	}
	if now < in.due(now) {
		return
	}
	next := in.file.clone()
	requests := in.requests
	var cleared []Incident
	if len(requests) > 0 {
		cleared = next.open()
		next.acknowledge(cleared)
	}
	wasDirty := in.dirty
	in.requests = nil
	in.dirty = false
	var err error
	run := func() { err = next.write(in.r.disk, in.r.cfg.Dir, incidentName) }
	in.startSideJob(sideWork, JobMaintenance, run, func(now core.Time) {
		if wasDirty {
			in.failure = err
		}
		response := Response{Result: cleared}
		if err == nil {
			in.file.acknowledge(cleared)
		} else {
			in.dirty = in.dirty || wasDirty
			in.retryAt = now.Add(incidentRetry)
			response = Response{Err: fmt.Errorf("cannot record the acknowledgement: %w", err)}
		}
		for _, tag := range requests {
			response.Tag = tag
			in.r.respond(response)
		}
	})
}

// save writes whatever must survive Close.
func (in *incidents) save() error {
	if req := in.r.reopening.request; req != nil && req.SetAside {
		return in.recordSetAside(req)
	}
	if in.dirty || in.busy() {
		return in.file.writeUsingReserve(in.r.disk, in.r.cfg.Dir, incidentName)
	}
	return nil
}

// writeUsingReserve writes f, at the expense of the log's reserved space if the disk is full.
// The log must not be written afterwards.
func (f *incidentFile) writeUsingReserve(d disk.Disk, dir, name string) error {
	err := f.write(d, dir, name)
	if !errors.Is(err, disk.ErrFull) {
		return err
	}
	if err := tlog.RemoveReserve(d, dir); err != nil {
		return err
	}
	return f.write(d, dir, name)
}

// loadIncidents reads the incident file. The loss of that file is itself an incident.
func loadIncidents(d disk.Disk, dir string) (incidents, error) {
	record, err := readIncidentFile(d, path.Join(dir, incidentName))
	switch {
	case errors.Is(err, disk.ErrNotExist):
		return incidents{file: &incidentFile{}}, nil
	case errors.Is(err, errIncidentFile):
		// The file may have forbidden a bootstrap.
		record = &incidentFile{joins: true}
		record.add(unreadableIncidents(incidentName))
		return incidents{file: record, dirty: true}, nil
	default:
		return incidents{file: record}, err
	}
}

func unreadableIncidents(name string) Incident {
	return Incident{Kind: IncidentRecordLost, Text: "the file " + name + " in the log directory was unreadable, so earlier incidents are no longer reported. " +
		"Check the node's log output, and its directories for files named *.aside-*"}
}

// The incident file is replaced atomically. It consists of two identical halves, so that it
// survives damage to either. Each is padded with zeros to a multiple of the sector size:
//
//	size  field
//	   4  CRC32C of the rest of this half
//	   8  magic "ARKINCD1"
//	   1  bit 0 is set if the node must join an existing cluster, and the other bits hold its core.Solitude
//	   …  suffix of the files that were last set aside
//	   2  number of incidents
//	   …  for each incident, oldest first: 1 byte that is 1 if it was acknowledged, kind, text, ID
//	   1  number of dissenters, which is 0 in the padding that earlier releases have written
//	   …  for each dissenter: the 16 bytes of its core.Incarnation
//
// Integers are little-endian, and a string is a u16 length followed by its bytes.
const (
	incidentName  = "INCIDENTS"
	intentName    = "INCIDENTS.next"
	incidentTemp  = "INCIDENTS.tmp"
	incidentMagic = "ARKINCD1"
	// maxIncidentFile exceeds the size of every valid file.
	maxIncidentFile = 1 << 20
)

var errIncidentFile = errors.New("the incident file is damaged")

type incidentFile struct {
	// joins is true from a set-aside until the node has joined a cluster. The node is empty during
	// that time, but must not bootstrap a new cluster with other empty nodes.
	joins    bool
	solitude core.Solitude
	suffix   string
	records  []incidentRecord
	// dissenters holds the disks of core.Node.Dissenters. The slice is replaced, never modified.
	dissenters []core.Incarnation
}

type incidentRecord struct {
	Incident
	acknowledged bool
}

func (f *incidentFile) clone() *incidentFile {
	c := *f
	c.records = slices.Clone(f.records)
	return &c
}

// add appends an incident and reports whether it is new. If there are too many, it forgets the
// oldest acknowledged one, or else the oldest of the same kind, so that a recurring incident does
// not hide one of another kind.
func (f *incidentFile) add(incident Incident) bool {
	incident.Text = cutOff(incident.Text)
	incident.ID = cutOff(cmp.Or(incident.ID, incident.Text))
	if slices.ContainsFunc(f.records, func(o incidentRecord) bool { return o.Kind == incident.Kind && o.ID == incident.ID }) {
		return false
	}
	if len(f.records) >= MaxIncidents {
		k := slices.IndexFunc(f.records, func(o incidentRecord) bool { return o.acknowledged })
		if k < 0 {
			k = max(0, slices.IndexFunc(f.records, func(o incidentRecord) bool { return o.Kind == incident.Kind }))
		}
		f.records = slices.Delete(f.records, k, k+1)
	}
	f.records = append(f.records, incidentRecord{Incident: incident})
	return true
}

func cutOff(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxIncidentText)], "") }

// open returns the incidents that have not been acknowledged, oldest first.
func (f *incidentFile) open() (list []Incident) {
	for _, record := range f.records {
		if !record.acknowledged {
			list = append(list, record.Incident)
		}
	}
	return list
}

func (f *incidentFile) acknowledge(list []Incident) {
	for k := range f.records {
		if slices.Contains(list, f.records[k].Incident) {
			f.records[k].acknowledged = true
		}
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (f *incidentFile) encode() []byte {
	b := append(make([]byte, 4), incidentMagic...)
	b = le.AppendBool(b, f.joins)
	b[len(b)-1] |= byte(f.solitude) << 1
	b = le.AppendText(b, f.suffix)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(f.records)))
	for _, record := range f.records {
		b = le.AppendBool(b, record.acknowledged)
		b = le.AppendText(b, string(record.Kind))
		b = le.AppendText(b, record.Text)
		b = le.AppendText(b, record.ID)
	}
	b = append(b, byte(len(f.dissenters)))
	for _, dissenter := range f.dissenters {
		b = append(b, dissenter[:]...)
	}
	b = append(b, make([]byte, disk.SectorSize-len(b)%disk.SectorSize)...)
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return append(b, b...)
}

// decodeIncidentFile decodes one half of the file. It returns nil if that half is invalid.
func decodeIncidentFile(half []byte) *incidentFile {
	in := le.Reader{Rest: half}
	sum := in.U32()
	if sum != crc32.Checksum(in.Rest, castagnoli) || string(in.Take(len(incidentMagic))) != incidentMagic {
		return nil
	}
	flags := in.U8()
	f := &incidentFile{joins: flags&1 != 0, solitude: core.Solitude(flags >> 1), suffix: in.Text()}
	for range in.U16() {
		f.records = append(f.records, incidentRecord{acknowledged: in.Bool(), Incident: Incident{Kind: IncidentKind(in.Text()), Text: in.Text(), ID: in.Text()}})
	}
	f.dissenters = make([]core.Incarnation, in.U8())
	for k := range f.dissenters {
		copy(f.dissenters[k][:], in.Take(len(core.Incarnation{})))
	}
	if in.Failed {
		return nil
	}
	return f
}

// readIncidentFile returns errIncidentFile if neither half of the file is readable.
func readIncidentFile(d disk.Disk, name string) (*incidentFile, error) {
	file, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // the file was only read
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	half := make([]byte, min(size, maxIncidentFile)/2)
	for _, offset := range []int64{0, size / 2} {
		_, err := file.ReadAt(half, offset)
		if err != nil && !errors.Is(err, disk.ErrIO) && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if f := decodeIncidentFile(half); f != nil {
			return f, nil
		}
	}
	return nil, errIncidentFile
}

// write atomically and durably replaces the named file in dir. It creates dir if that was lost.
func (f *incidentFile) write(d disk.Disk, dir, name string) error {
	if err := d.MkdirAll(dir); err != nil {
		return err
	}
	temp := path.Join(dir, incidentTemp)
	if err := disk.WriteFile(d, temp, f.encode()); err != nil {
		return err
	}
	if err := d.Rename(temp, path.Join(dir, name)); err != nil {
		return err
	}
	return d.SyncDir(dir)
}
