package cli

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// flips counts the outcomes of flipping single bits in a store file.
type flips struct {
	pages    int
	flips    int
	found    int // flips detected by tree.Check
	refused  int // reads that returned an error
	wrong    int // reads that returned wrong data
	failures []string
}

// flippedBits is the number of bit flips that are tested on each page, one at a time. It is a variable
// so that the short form of the tests can lower it.
var flippedBits = 16

const flippedStore = "flipped.db"

// firstPage is the number of the first tree page in a store file. The pages before it are two meta
// pages and a page that records the last completed sync. syncRecordBytes is the size of that
// record.
const (
	firstPage       = 3
	syncRecordBytes = 20
)

// flipEveryPage builds a small store with branch pages, leaf pages and large values, and tests bit
// flips in each of its pages. The store has no free pages, so every flip must be detected.
func flipEveryPage() (flips, error) {
	d, want, err := smallStore()
	if err != nil {
		return flips{}, err
	}
	st, err := tree.Stat(d, flippedStore)
	if err != nil {
		return flips{}, err
	}
	if st.FreePages > 0 {
		return flips{}, fmt.Errorf("the newly built store has %d free pages, want 0", st.FreePages)
	}
	var f flips
	rng := choice.NamedStream(1, "flips")
	for page := range int64(st.Pages) {
		f.pages++
		bytes := tree.PageSize
		if page == firstPage-1 {
			bytes = syncRecordBytes
		}
		for range flippedBits {
			at := page*tree.PageSize + int64(rng.Below(bytes))
			if err := f.flip(d.Clone(), at, byte(1)<<rng.Below(8), want); err != nil {
				return f, err
			}
		}
	}
	return f, nil
}

// smallStore builds the store for flipEveryPage and returns its disk and its expected contents.
func smallStore() (*simdisk.Mem, map[string][]byte, error) {
	d := simdisk.NewMem(0)
	b, err := tree.Build(d, flippedStore)
	if err != nil {
		return nil, nil, err
	}
	want := map[string][]byte{}
	var sum tree.Digest
	for k := range 2000 {
		key := fmt.Sprintf("key%05d", k)
		value := bytes.Repeat([]byte{byte(k), byte(k >> 8)}, 10+k%50)
		if k%200 == 0 {
			value = bytes.Repeat(value, 200)
		}
		if err := b.Add(key, value); err != nil {
			return nil, nil, err
		}
		want[key] = value
		digest, _ := tree.EntryDigest(nil, key, value)
		sum = sum.Add(digest)
	}
	return d, want, b.Finish(tree.Meta{Applied: applied}, uint64(len(want)), sum)
}

// applied is the applied index recorded in the test store.
const applied = 4

// flip corrupts the store on d by XORing the byte at offset at with mask. It then runs the
// integrity check and reads all entries.
func (f *flips) flip(d *simdisk.Mem, at int64, mask byte, want map[string][]byte) error {
	if err := d.Flip(flippedStore, at, mask); err != nil {
		return err
	}
	f.flips++
	report, err := tree.Check(d, flippedStore, nil)
	if err != nil || !report.Clean() || len(report.Notes) > 0 {
		f.found++
	} else {
		f.fail("flipping bit %#x of byte %d was not detected", mask, at)
	}
	t, err := tree.Open(d, flippedStore, tree.Options{})
	if err != nil {
		f.refused++
		return nil
	}
	defer t.Close()
	r := t.Root()
	defer r.Release()
	if r.Meta().Applied != applied {
		// The store fell back to its older checkpoint. A node would recover the rest from its log.
		f.refused++
		return nil
	}
	f.read(r, at, want)
	return nil
}

// read looks up every key and then scans the whole tree, counting errors and wrong results.
func (f *flips) read(r *tree.Root, at int64, want map[string][]byte) {
	for key, value := range want { // the lookups are independent, so map order does not matter
		got, found, err := r.Get(key)
		switch {
		case err != nil:
			f.refused++
		case !found || !bytes.Equal(got, value):
			f.wrongRead("flip in byte %d: lookup returned a wrong value for %s", at, key)
		}
	}
	c := r.Cursor()
	seen := 0
	for ok := c.First(); ok; ok = c.Next() {
		value := c.Value()
		if c.Err() != nil {
			break
		}
		seen++
		if !bytes.Equal(value, want[string(c.Key())]) {
			f.wrongRead("flip in byte %d: scan returned a wrong value for %s", at, c.Key())
		}
	}
	if c.Err() != nil {
		f.refused++
	} else if seen != len(want) {
		f.wrongRead("flip in byte %d: scan returned %d of %d entries", at, seen, len(want))
	}
}

func (f *flips) wrongRead(format string, args ...any) {
	f.wrong++
	f.fail(format, args...)
}

func (f *flips) fail(format string, args ...any) {
	if len(f.failures) < 20 {
		f.failures = append(f.failures, fmt.Sprintf(format, args...))
	}
}
