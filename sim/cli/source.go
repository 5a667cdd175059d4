package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

// source identifies the run that a command operates on, either by run ID or by schedule file.
type source struct {
	id      runID
	options string
	// file and rec are set only if the run was loaded from a schedule file.
	file     string
	rec      replay.Recording
	edited   bool // true if --options has changed an option of the schedule file
	reseeded bool // true if the command line has selected the seed of a scenario
}

// runArg is the syntax of the argument that identifies a run, for usage lines.
const runArg = "SEED | PROFILE:SEED | FILE[:SEED]"

// flags registers the flags that select and modify the run.
func (s *source) flags(cmd *cobra.Command) {
	cmd.Flags().String("seed", "", "run to use, as an alternative to the argument")
	cmd.Flags().StringVar(&s.options, "options", "", "override the run's options: name=value,…")
	checkFlags(cmd)
}

// checkFlags registers the flags that turn checks off. Each is short for the option of the same name, so that
// schedules and replay commands retain it.
func checkFlags(cmd *cobra.Command) {
	cmd.Flags().Bool("no-spec", false, "ignore the check spec-step, to show the damage that a wrong step causes later")
	cmd.Flags().Bool("observable", false, "ignore the internal checks, and fail only if a client can observe a violation")
}

// applyCheckFlags adds the options for the flags of checkFlags to --options.
func applyCheckFlags(cmd *cobra.Command) error {
	flags := cmd.Flags()
	for _, name := range []string{"no-spec", "observable"} {
		if on, _ := flags.GetBool(name); !on {
			continue
		}
		options, _ := flags.GetString("options")
		if err := flags.Set("options", strings.TrimPrefix(options+","+name+"=true", ",")); err != nil {
			return err
		}
	}
	return nil
}

// load resolves the command's argument, which is a seed such as 42, a profile and seed such as
// ci:42, or the path of a schedule file with an optional seed. The --seed flag may
// be used instead of the argument.
func (s *source) load(cmd *cobra.Command, args []string) (err error) {
	if name, _ := cmd.Flags().GetString("seed"); name != "" {
		if len(args) > 0 && args[0] != name {
			return usagef("the argument %s conflicts with --seed %s: specify only one run, such as 42 or FILE:42", args[0], name)
		}
		args = []string{name}
	}
	if len(args) == 0 {
		return usagef("no run specified: pass a seed, such as 42 or ci:42, or a schedule file")
	}
	var ok bool
	s.id, ok = parseRunID(args[0])
	if ok {
		return nil
	}
	path, seed, hasSeed := cutSeed(args[0])
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return usagef("%s is neither a seed, such as 42 or ci:42 (profiles: %s), nor a file", args[0], profileNames())
	} else if err != nil {
		return err
	}
	if strings.HasPrefix(string(text), entryPrefix) {
		if _, _, err := parseEntry(string(text)); err != nil {
			return usagef("%s: %v\n  next: use an intact copy. If you have edited the file, delete its first line", path, err)
		}
	}
	s.file = path
	if s.rec, err = replay.ParseRecording(s.file, string(text)); err != nil {
		return usagef("%v", err)
	}
	if hasSeed {
		if err := s.reseed(seed); err != nil {
			return err
		}
	}
	unedited, _ := s.rec.Options.With("") // --options may correct the options of an invalid file
	if s.rec.Options, err = optionsFrom(s.rec.Options, s.options); err != nil {
		return err
	}
	s.edited = s.rec.Options.Diff(unedited) != ""
	return s.injectRecorded(cmd)
}

// cutSeed splits an argument of the form FILE:SEED, unless the whole argument is the name of a file.
func cutSeed(arg string) (path string, seed uint64, found bool) {
	colon := strings.LastIndexByte(arg, ':')
	seed, err := strconv.ParseUint(arg[colon+1:], 10, 64)
	if _, statErr := os.Stat(arg); colon < 0 || err != nil || statErr == nil {
		return arg, 0, false
	}
	return arg[:colon], seed, true
}

// reseed replaces the seed of a scenario. It refuses other runs, in which the seed would change too little.
func (s *source) reseed(seed uint64) error {
	if !s.rec.Random {
		return usagef(`other seeds need a file that begins with a "scenario" line and has no "choices listed". ` +
			`For random runs, use "arakoon-sim fuzz"`)
	}
	s.rec.Seed = seed
	s.reseeded = true
	return nil
}

// optionsFrom applies the user's overrides to base. It returns a usage error if the resulting
// options are invalid.
func optionsFrom(base config.Options, changes string) (config.Options, error) {
	o, err := base.With(changes)
	if err != nil {
		return o, usagef("%v", err)
	}
	return o, nil
}

// injectRecorded injects the bugs named in the schedule file, unless --inject overrides them. If
// this binary cannot inject bugs, it prints a warning instead.
func (s *source) injectRecorded(cmd *cobra.Command) error {
	given, _ := cmd.Flags().GetString("inject")
	switch {
	case given != "":
		s.rec.Inject = given
		return nil
	case s.rec.Inject == "":
		return nil
	case injectableBugs() == nil:
		fmt.Fprintf(cmd.ErrOrStderr(), "%s was recorded with injected bugs (%s), but this binary cannot inject bugs\n", s.file, s.rec.Inject)
		return nil
	default:
		if err := injectBugs(s.rec.Inject); err != nil {
			return err
		}
		// Set the flag's value so that reports and recordings list the injected bugs. The flag is
		// not marked as changed, because the user did not pass it.
		return cmd.Flag("inject").Value.Set(s.rec.Inject)
	}
}

// name returns the command-line arguments that reproduce the run: its run ID or file name, followed
// by any flags that modified the run.
func (s *source) name(cmd *cobra.Command, r *cluster.Result) string {
	if s.file == "" {
		return s.id.args(r.Options, injectedBugs(cmd))
	}
	name := s.file
	if s.reseeded {
		name += fmt.Sprintf(":%d", s.rec.Seed)
	}
	for _, flag := range []string{"options", "inject"} {
		if f := cmd.Flag(flag); f != nil && f.Changed {
			name += " --" + flag + " " + f.Value.String()
		}
	}
	return name
}

// world returns a new world for the run.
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

// recording returns the run's schedule. If the source is a seed, it executes the run to record it.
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

// record returns a recording of r that also names this binary's commit and the injected bugs.
func record(cmd *cobra.Command, r *cluster.Result) replay.Recording {
	rec := replay.Recorded(r)
	rec.Commit = commit()
	rec.Inject, _ = cmd.Flags().GetString("inject")
	return rec
}
