package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

// source is the run that a command is about: a token, or a schedule file.
type source struct {
	id      runID
	options string
	// Of a file:
	file string
	rec  replay.Recording
}

// which says how a run is named, for usage lines.
const runArg = "SEED | PROFILE:SEED | FILE"

// flags adds those that a seed has.
func (s *source) flags(cmd *cobra.Command) {
	cmd.Flags().String("seed", "", "which run: the same as the argument")
	cmd.Flags().StringVar(&s.options, "options", "", "change the run's options: name=value,…")
}

// load takes the argument: a seed such as 42, or ci:42 as a profile runs it, or the file of a
// schedule. --seed will do instead.
func (s *source) load(cmd *cobra.Command, args []string) (err error) {
	if name, _ := cmd.Flags().GetString("seed"); name != "" {
		if len(args) > 0 && args[0] != name {
			return usagef("two runs are named, %s and %s: give one", args[0], name)
		}
		args = []string{name}
	}
	if len(args) == 0 {
		return usagef("which run? Give its seed, such as 42 or ci:42, or the file of its schedule")
	}
	var ok bool
	s.id, ok = parseRunID(args[0])
	if ok {
		return nil
	}
	text, err := os.ReadFile(args[0])
	if errors.Is(err, fs.ErrNotExist) {
		return usagef("%s is neither a run, such as 42 or ci:42 (profiles: %s), nor a file", args[0], profileNames())
	} else if err != nil {
		return err
	}
	s.file = args[0]
	if s.rec, err = replay.ParseRecording(s.file, string(text)); err != nil {
		return usagef("%v", err)
	}
	if s.rec.Options, err = optionsFrom(s.rec.Options, s.options); err != nil {
		return err
	}
	return s.injectRecorded(cmd)
}

// optionsFrom returns options with what the user changes, if they go together.
func optionsFrom(base config.Options, changes string) (config.Options, error) {
	o, err := base.With(changes)
	if err != nil {
		return o, usagef("%v", err)
	}
	return o, nil
}

// plant switches on the bugs that the file names, unless the command line names some.
func (s *source) injectRecorded(cmd *cobra.Command) error {
	given, _ := cmd.Flags().GetString("plant")
	switch {
	case given != "":
		s.rec.Inject = given
		return nil
	case s.rec.Inject == "":
		return nil
	case injectableBugs() == nil:
		fmt.Fprintf(cmd.ErrOrStderr(), "%s is of a run with planted bugs (%s); this build has none\n", s.file, s.rec.Inject)
		return nil
	default:
		if err := injectBugs(s.rec.Inject); err != nil {
			return err
		}
		return cmd.Flag("plant").Value.Set(s.rec.Inject) // for what is written about the run; the user hasn't said it
	}
}

// name is what stands behind a verb to have the run of a result again: its token or file, and
// the flags that made it another run.
func (s *source) name(cmd *cobra.Command, r *cluster.Result) string {
	if s.file == "" {
		return s.id.args(r.Options, injectedBugs(cmd))
	}
	name := s.file
	for _, flag := range []string{"options", "plant"} {
		if f := cmd.Flag(flag); f != nil && f.Changed {
			name += " --" + flag + " " + f.Value.String()
		}
	}
	return name
}

// world makes the world of the run.
func (s *source) world() (*cluster.World, error) {
	if s.file != "" {
		return s.rec.World(), nil
	}
	opts, err := s.id.options(s.options)
	if err != nil {
		return nil, err
	}
	return sim.New(s.id.seed, opts, choice.NewRandom(s.id.seed)), nil
}

// recording returns the run as a schedule: of a seed, by running it.
func (s *source) recording(cmd *cobra.Command) (replay.Recording, error) {
	if s.file != "" {
		return s.rec, nil
	}
	w, err := s.world()
	if err != nil {
		return replay.Recording{}, err
	}
	r := w.Run()
	return record(cmd, &r), nil
}

// record keeps the run of a result, with what this binary knows about itself.
func record(cmd *cobra.Command, r *cluster.Result) replay.Recording {
	rec := replay.Recorded(r)
	rec.Commit = commit()
	rec.Inject, _ = cmd.Flags().GetString("plant")
	return rec
}
