# Run "make" to list the targets. docs/internals/contributing.md explains which one to run after which change.
# Recipes of more than a few lines are scripts in .ci.
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# These variables can be set only on the command line. Their names are too common to inherit from the environment.
AGAIN =
ARGS =
CHECK =
GATE =
PART =
RUN =
SHORT =
STATUS =
SUITE =

# JOBS is the number of processes that the simulator and the fuzzer run at once.
export JOBS ?= 2

# All targets compile with the same flags, so that they share the build cache. -trimpath extends that
# to clones in other directories. Omitting the information for debuggers saves a tenth of the time.
export GOFLAGS := $(shell go env GOFLAGS) -trimpath -gcflags=github.com/openvstorage/arakoon-go/...=-dwarf=false -ldflags=-w

.PHONY: help build dev check test longtest lint cover fuzz sim site explore mutants tla prove e2e bench release ci nightly

help: ## List the targets
	@awk -F ':.*## ' '/^##@ / { print "\n" substr($$0, 5) } /^[a-z][a-z0-9]*:.*## / { printf "  make %-8s %s\n", $$1, $$2 }' Makefile

##@ Development

build: ## Build bin/arakoon and bin/arakoon-sim
	@.ci/step build .ci/build arakoon arakoon-sim

dev: ## Build the server and start a cluster of three nodes (ARGS=--once kills the master, verifies the data and exits)
	@.ci/build arakoon
	@exec bin/arakoon dev $(ARGS)

check: ## Check a change quickly: simulated clusters, scenarios, a small exploration, and the tests of the changed packages
	@.ci/step check .ci/check

test: ## Run the short form of every package's tests, which needs only Go (ARGS=-count=1)
	@.ci/step test .ci/test $(ARGS)

longtest: ## Run their long form, with the race detector where there are goroutines (FULL_RACE=1 uses it for more)
	@.ci/step longtest .ci/longtest $(ARGS)

lint: ## Run gofmt, vet, staticcheck, exhaustive and the architecture checks
	@.ci/step lint .ci/lint

cover: ## Measure the statement coverage of core and kvstore (fails below 95 %)
	@.ci/cover

fuzz: ## Run each fuzz target (FUZZTIME=3m)
	@.ci/fuzz $(or $(FUZZTIME),3m)

##@ Simulation and model checking

sim: ## Simulate clusters with new seeds for two minutes, or run another command (ARGS="replay ci:10")
	@.ci/build arakoon-sim
	@mkdir -p sim-out
	@bin/arakoon-sim $(or $(ARGS),fuzz --for 2m --jobs $(JOBS))

site: ## Build the documentation and the simulator into bin/site, and open them in a browser (ARGS="--port 8000")
	@rm -rf bin/site
	@.ci/site bin/site --open $(ARGS)

explore: ## Check every reachable state of small clusters (SUITE=members: while a voter is replaced)
	@.ci/step explore .ci/explore $(SUITE)

mutants: ## Verify that the checks detect every injected bug (ARGS="--seek 1000" finds new seeds)
	@.ci/step mutants .ci/mutants $(ARGS)

tla: ## Check the TLA+ models, which requires Java and Maven (ARGS="--tier all", "--traces 100")
	@go build -buildvcs=false -o bin/tlacheck ./cmd/tools/tlacheck
	@bin/tlacheck $(ARGS)

prove: ## Prove the protocol's theorems with Z3, which requires Python with pip (ARGS="--only Commit/ -v", "--cvc5", "--sany")
	@go run ./cmd/tools/prove $(ARGS)

##@ Real processes

e2e: ## Run end-to-end tests (all suites, or SUITE=faults RUN=regexp SHORT=1 ARGS=-seed=7)
	@.ci/step e2e .ci/e2e $(ARGS)

bench: ## Compare performance with etcd and with an earlier version (RUN=regexp SHORT=1)
	@.ci/step bench .ci/bench $(ARGS)

# These variables are passed through the environment, so that a regular expression needs no extra quoting.
override RUN := $(value RUN)
export AGAIN GATE PART RUN SHORT STATUS SUITE

##@ Releases and continuous integration

release: ## Build binaries, packages, images, the chart and the site into bin/release (CHECK=1 also installs and tests them, as root)
	@.ci/$(if $(filter 1,$(CHECK)),package,release)

ci: ## Run everything that a change must pass
	@.ci/run

nightly: ## Run or resume the long tests, which take hours (GATE=1 PART=2/4 RUN=regexp AGAIN=1; STATUS=1 documents the results)
	@.ci/nightly
