package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// runArakoonStore does one of Arakoon's actions on the file of a store: 0, or 1 if
// something is wrong with it.
func (a *app) runArakoonStore(call *arakoonInvocation) int {
	f, err := a.openStore(call.args, "")
	if err == nil {
		defer f.Close()
		if call.action == "--verify-db" {
			err = verifyStore(a.stderr, f)
		} else {
			w := bufio.NewWriter(a.stdout)
			err = errors.Join(dumpAsArakoon(w, a.stderr, f, call.dumpValues), w.Flush())
		}
	}
	if err != nil {
		fmt.Fprintf(a.stderr, "problem:%v\n", err)
		return exitFailure
	}
	return exitOK
}

// verifyStore is --verify-db: it reads everything.
func verifyStore(w io.Writer, f storeFile) error {
	r, err := tree.Check(f, f.name, nil)
	if err != nil {
		return err
	}
	for _, x := range r.Findings {
		fmt.Fprintf(w, "page %d: %s\n", x.Page, x.Text)
	}
	fmt.Fprintf(w, "%d keys, content digest %v\n", r.Keys, r.Sum)
	if !r.Clean() {
		return errIntegrity
	}
	return nil
}

// warnOfRevisedKeys is for whatever takes only the plain keys of a state that has both kinds.
const warnOfRevisedKeys = "warning: the store has the feature revisions, and the keys of etcd's clients are left out: this takes plain keys only"

// dumpAsArakoon is --dump-store: the counter first, then what Arakoon keeps beside
// the keys and this store doesn't, then the entries if they are asked for. Of a damaged
// store that is all that can be read: there may be no other one.
func dumpAsArakoon(w, problems io.Writer, f storeFile, values bool) error {
	begin := func(m tree.Meta) {
		if m.TwoTrees && values {
			fmt.Fprintln(problems, warnOfRevisedKeys)
		}
		counter := "None"
		if m.Applied > 0 {
			counter = fmt.Sprintf("Some (\"%d\")", m.Applied)
		}
		fmt.Fprintf(w, "i: %s\n", counter)
		for _, name := range []string{"master", "routing", "interval", "cluster_id"} {
			fmt.Fprintf(w, "%s : --\n", name)
		}
		if values {
			fmt.Fprintln(w, dumpBegin)
		}
	}
	d := &dumpWriter{w: w, show: func(b []byte) string { return command.Quote(string(b)) }}
	var entry func(key, value []byte) error
	if values {
		entry = d.entry
	}
	lost := 0
	err := tree.Rescue(f, f.name, begin, entry, func(err error) {
		lost++
		fmt.Fprintf(problems, "problem:%v\n", err)
	})
	missing := ""
	if lost > 0 {
		missing = "what stood in damaged pages is missing"
	}
	if err == nil && values {
		err = d.end(missing)
	}
	if err == nil && lost > 0 {
		err = fmt.Errorf("%w: what stood there is missing, all else was printed", errIntegrity)
	}
	return err
}
