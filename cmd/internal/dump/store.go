package dump

import (
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// WriteStore implements --dump-store. It prints the last applied instance, placeholders for the
// metadata that only the OCaml Arakoon stores, and, if values is set, all entries.
//
// If the store is corrupt, WriteStore prints every readable entry, because this may be the only
// copy of the data. It reports the corrupt pages to problems and returns term.ErrIntegrity.
func WriteStore(w, problems io.Writer, f datafile.Store, values bool) error {
	begin := func(m tree.Meta) {
		counter := "None"
		if m.Applied > 0 {
			counter = fmt.Sprintf("Some (\"%d\")", m.Applied)
		}
		fmt.Fprintf(w, "i: %s\n", counter)
		for _, name := range []string{"master", "routing", "interval", "cluster_id"} {
			fmt.Fprintf(w, "%s : --\n", name)
		}
		if values {
			fmt.Fprintln(w, Begin)
		}
	}
	d := &Writer{w: w, show: func(b []byte) string { return command.Quote(string(b)) }}
	var entry func(key, value []byte) error
	if values {
		entry = d.Entry
	}
	lost := 0
	damaged := func(err error) {
		lost++
		fmt.Fprintf(problems, "problem:%v\n", err)
	}
	err := tree.Rescue(f, f.Name, begin, entry, damaged)
	if err == nil && values {
		err = d.WriteMVCC(walkMVCC(f, damaged))
	}
	missing := ""
	if lost > 0 {
		missing = "what stood in damaged pages is missing"
	}
	if err == nil && values {
		err = d.End(missing)
	}
	if err == nil && lost > 0 {
		err = fmt.Errorf("%w: the dump is incomplete because entries in corrupt pages could not be read", term.ErrIntegrity)
	}
	return err
}

// walkMVCC returns an iterator over the readable entries of the MVCC tree in a store file. It skips
// corrupt pages and calls damaged once for each.
func walkMVCC(f datafile.Store, damaged func(error)) mvcc.Walk {
	errStop := errors.New("stop iteration")
	reported := map[string]bool{}
	return func(visit func(key string, value []byte) bool) error {
		err := tree.RescueSecond(f, f.Name, func(key, value []byte) error {
			if !visit(string(key), value) {
				return errStop
			}
			return nil
		}, func(err error) {
			if !reported[err.Error()] {
				reported[err.Error()] = true
				damaged(err)
			}
		})
		if errors.Is(err, errStop) {
			return nil
		}
		return err
	}
}
