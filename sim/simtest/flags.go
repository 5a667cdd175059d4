package simtest

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	seedFlag     = flag.Uint64("simtest.seed", 0, "run only this seed, unless it is 0")
	seedsFlag    = flag.Int("simtest.seeds", 0, "run this many seeds, overriding Config.Seeds")
	fromFlag     = flag.String("simtest.from", "1", "first `seed`, or \"random\"")
	forFlag      = flag.Duration("simtest.for", 0, "start new seeds for this long in each call of Run, overriding Config.Seeds")
	shardFlag    = flag.String("simtest.shard", "1/1", "with the value `i/n`, run only every n-th seed, starting with the i-th")
	faultsFlag   = flag.String("simtest.faults", "", "with -simtest.seed, inject only the random faults with these `IDs`, or \"none\"")
	minimizeFlag = flag.Duration("simtest.minimize", 30*time.Second, "time limit for leaving out the faults that a failure does not need, or 0 to keep all")
	pageFlag     = flag.Bool("simtest.page", false, "write an HTML timeline of the failed seed, or of the seed selected by -simtest.seed")
	dirFlag      = flag.String("simtest.dir", "", "with -simtest.page, write the timeline to this `directory`")
	logFlag      = flag.Bool("simtest.log", false, "print the log output of the nodes")
	twiceFlag    = flag.Bool("simtest.twice", false, "run each seed again in a second process, and count the seeds whose two runs are identical")
)

// maxRandomSeed keeps a random first seed short enough to read.
const maxRandomSeed = 1e12

// selectSeeds returns the seeds that the flags select. The argument count is Config.Seeds.
func selectSeeds(count int) (iter.Seq[uint64], error) {
	first, err := strconv.ParseUint(*fromFlag, 10, 63) // 63 bits, so that later seeds do not overflow
	if *fromFlag == "random" {
		first = 1 + rand.Uint64N(maxRandomSeed)
	} else if err != nil || first == 0 {
		return nil, fmt.Errorf("invalid -simtest.from=%s: must be a positive number below 2^63 or \"random\"", *fromFlag)
	}
	shard, shards, err := parseShard(*shardFlag)
	switch {
	case err != nil:
		return nil, err
	case *seedsFlag < 0 || *forFlag < 0 || *minimizeFlag < 0:
		return nil, errors.New("-simtest.seeds, -simtest.for and -simtest.minimize must not be negative")
	case !faultList.MatchString(*faultsFlag):
		return nil, fmt.Errorf("invalid -simtest.faults=%s: must be \"none\" or a list of IDs from a failure report, such as t1,c2.5", *faultsFlag)
	case *dirFlag != "" && !*pageFlag && !isTrial():
		return nil, errors.New("-simtest.dir requires -simtest.page, because it only applies to timelines")
	case *seedFlag != 0:
		return func(yield func(uint64) bool) { yield(*seedFlag) }, nil
	case *faultsFlag != "":
		return nil, errors.New("-simtest.faults requires -simtest.seed, because the IDs belong to one seed")
	}
	count = cmp.Or(*seedsFlag, count)
	unlimited := *forFlag > 0 && *seedsFlag == 0
	return func(yield func(uint64) bool) {
		began := time.Now()
		for k := shard - 1; unlimited || k < count; k += shards {
			if !yield(first+uint64(k)) || *forFlag > 0 && time.Since(began) >= *forFlag {
				return
			}
		}
	}, nil
}

func parseShard(text string) (shard, shards int, err error) {
	i, n, _ := strings.Cut(text, "/")
	// A part that is not a number becomes 0, which the check below rejects.
	shard, _ = strconv.Atoi(i)
	shards, _ = strconv.Atoi(n)
	if shard < 1 || shard > shards {
		return 0, 0, fmt.Errorf("invalid -simtest.shard=%s: must be i/n, with i between 1 and n", text)
	}
	return shard, shards, nil
}

// noFaults is the value of -simtest.faults that selects no fault.
const noFaults = "none"

// faultList matches the valid values of -simtest.faults.
var faultList = regexp.MustCompile(`^(` + noFaults + `|(([th]\d+|[cw]\d+\.\d+)(,|$))*)$`)

// selectedFaults returns the set of IDs in -simtest.faults, or nil if the flag is not set.
func selectedFaults() map[string]bool {
	if *faultsFlag == "" {
		return nil
	}
	only := map[string]bool{}
	for id := range strings.SplitSeq(*faultsFlag, ",") {
		only[id] = id != noFaults
	}
	return only
}
