# Bare "make" prints this map. The last line that a target prints is machine
# readable: "NAME ok seconds=S" or "NAME failed exit=E seconds=S", or a line of
# figures where the target measures something.
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory
GO ?= go
# Binaries know their commit, so that a failure can name it; where git gives no
# answer (no checkout, or another owner's) they do without.
BUILD := $(GO) build -buildvcs=$(shell git status --porcelain >/dev/null 2>&1 && echo auto || echo false)
STEP := .ci/step
# With the planted bugs of sim/planted, which are not in the sources.
PLANTED = -tags planted -overlay $$($(GO) run ./cmd/internal/mutate overlay)
# TINY=1 gives demo, torture, golden, quickbench and the tests' clusters tiny
# segments, a checkpoint every second and hardly any log behind it.
ifneq ($(TINY),)
export ARAKOON_TEST_TINY := $(TINY)
endif
# TLS=1 lets the clusters of torture, heal, members, attack and golden speak mutual TLS only.
ifneq ($(TLS),)
export ARAKOON_TEST_TLS := $(TLS)
endif

.PHONY: help
help: ## this list
	@awk 'BEGIN { FS = ":.*## " } /^##@ / { print "\n" substr($$0, 5) } /^[a-z][a-z-]*:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Every day

.PHONY: check
check: ## I changed something, is it safe? a minute: build, simulated clusters, scenarios, tests of changed packages
	@.ci/check

.PHONY: build
build: ## bin/arakoon and the other commands
	@$(STEP) build $(BUILD) -o bin/ ./cmd/...

# The race detector makes a simulated cluster ten times slower, and finds nothing
# where no goroutine is. make lint holds the packages below the hosts to that; the
# few tests there that start some have Beside in their names. With TINY the rest runs
# anew, for it is the servers that read it, which Go's cache of results doesn't see.
# The commands start hundreds of processes, and gRPC and the simulator take a minute to
# compile once more, so these have the detector at night only.
# What make lint does isn't done again. Tests of sockets and processes mostly wait: the
# others, which only compute, run beside them and let them go first.
.PHONY: test
test: ## all tests; those of server and client with the race detector (RACE=1: those of commands and etcd's port too)
	@command -v java >/dev/null || echo "test leaves out: TLC on one small model (no Java here; make tla needs it too)"
	@$(STEP) test sh -c 'status=0; \
	  GOGC=400 nice $(GO) test -vet=off -timeout 20m ./core/... ./kvstore/... ./sim/... ./model/... ./cmd/arakoon-sim/... ./cmd/internal/mutate/... ./cmd/internal/tlacheck & \
	  GORACE=atexit_sleep_ms=0 $(GO) test -vet=off -race $(if $(TINY),-count=1) -timeout 20m $$($(GO) list ./realnet/... | grep -v /etcd$$) || status=1; \
	  GORACE=atexit_sleep_ms=0 $(GO) test -vet=off $(if $(RACE),-race) $(if $(TINY),-count=1) -timeout 20m ./realnet/etcd ./cmd/arakoon/... ./cmd/arakoon-lab/... || status=1; \
	  $(GO) test -vet=off -race -run Beside $$(grep -rl "^func Test.*Beside" --include=*_test.go core kvstore $(if $(RACE),sim model) | xargs -n1 dirname | sort -u | sed "s,^,./,") || status=1; \
	  wait $$! || status=1; exit $$status'

.PHONY: vet
vet: ## gofmt, vet, architecture; the patches of the planted bugs still fit the sources
	@GOGC=400 $(STEP) vet sh -ec '.ci/gofmt; \
	  $(GO) vet ./...; \
	  $(GO) run ./cmd/internal/mutate overlay >/dev/null; \
	  $(GO) test -count=1 ./cmd/internal/archcheck'

# What staticcheck keeps lies in Go's own cache. Without that it takes minutes, which CI doesn't have.
.PHONY: lint
lint: vet ## the same, staticcheck and exhaustive; the planted bugs compile
	@STATICCHECK_CACHE=$$($(GO) env GOCACHE)/staticcheck $(STEP) lint sh -ec '$(GO) tool staticcheck ./...; \
	  $(GO) tool exhaustive -d -check switch,typeswitch -typeonly arakoon-go ./...; \
	  $(GO) build $(PLANTED) ./sim/... ./realnet'

.PHONY: fuzz
fuzz: ## every decoder's fuzz target for FUZZTIME each (3m; JOBS=2 at a time)
	@.ci/fuzz $(or $(FUZZTIME),3m)

.PHONY: demo
demo: ## three real nodes: elect a master, write, kill it, go on, compare their data (TINY=1)
	@$(BUILD) -o bin/arakoon ./cmd/arakoon
	@bin/arakoon dev --once

##@ Simulated clusters

.PHONY: sim hunt regress replay coverage
sim: ## two minutes of simulated runs, in two processes (FOR=2m JOBS=2 HUNT=flags)
	@$(MAKE) hunt FOR=$(or $(FOR),2m)

hunt: ## many simulated runs until one fails, for FOR (60s; JOBS=2 PROFILE=ci HUNT=flags)
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@mkdir -p sim-out
	@bin/arakoon-sim hunt --profile $(or $(PROFILE),ci) --for $(or $(FOR),60s) --jobs $(or $(JOBS),2) $(HUNT)

# A change must not be refused for what a fresh seed finds in the code before it.
regress: ## seeds 1 to SEEDS (300), the same for every change; sim, hunt and nightly take new ones
	@$(MAKE) hunt FOR=15m HUNT="--from 1 --seeds $(or $(SEEDS),300) $(HUNT)"

replay: ## one simulated run with its trace (SEED=ci:10 SIM=flags)
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim replay $(or $(SEED),1) $(SIM)

coverage: ## how often each fault and each interesting situation occurs (SEEDS=1000)
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim coverage --seeds $(or $(SEEDS),1000) --jobs $(or $(JOBS),2)

.PHONY: simtest
simtest: ## docs/simtest.md in a module outside the tree; each recipe with SEEDS (200) twice, and its wrong variant
	@.ci/simtest

.PHONY: scenarios
scenarios: ## scripted situations in the simulator, one line each
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim scenarios

.PHONY: power
power: ## power loss at every disk operation of a run, and of the recovery from it
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim power

.PHONY: treecrash
treecrash: ## power loss at every operation of 1,000 checkpoint histories, flipped bits in every page (TREECRASH=flags)
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim tree --histories 1000 $(TREECRASH)

.PHONY: mutants
mutants: ## planted bugs: the run that is named for each must fail (MUTANTS="--seek 1000" finds new ones)
	@$(BUILD) $(PLANTED) -o bin/arakoon-sim-planted ./cmd/arakoon-sim
	@bin/arakoon-sim-planted mutants --jobs $(or $(JOBS),2) $(MUTANTS)

.PHONY: mutate
mutate: ## random small changes of the code that decides and stores: which does the simulator miss? (MUTATE=flags)
	@$(BUILD) -o bin/mutation ./cmd/internal/mutate
	@bin/mutation random --jobs $(or $(JOBS),2) $(MUTATE)

##@ Real processes

.PHONY: torture
torture: ## real processes: 20 kills of the master, 10 of all three, 20 stops (TORTURE=flags TINY=1 TLS=1)
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab torture $(TORTURE)

.PHONY: upgrade
upgrade: ## builds replaced node by node under load: the version before by this one, this by the next (UPGRADE=flags)
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab torture --upgrade $(UPGRADE)

.PHONY: functions
functions: ## the code of docs/functions.md, built outside the tree: one function more is rolled in under load that calls it
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab functions

.PHONY: heal members
heal: ## 20 disks, logs or stores lost under load: each node votes again by itself (HEAL="--rounds 4 --control=false")
members: ## under load: all machines replaced; 1, 3, 5, 3 voters; a datacentre moved (MEMBERS="--only grow")
heal members:
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab $@ $($(shell echo $@ | tr a-z A-Z))

.PHONY: watch watch-cost
watch: ## 200 watchers while masters are killed miss nothing; first a control, which must be red (WATCH="--for 40s")
	@$(BUILD) -o bin/ ./cmd/arakoon-lab
	@$(BUILD) $(PLANTED) -o bin/arakoon-lab-planted ./cmd/arakoon-lab
	@echo "control: what user functions write is not noted"
	@ARAKOON_PLANT=functions-untold bin/arakoon-lab-planted watch --control --for 20s
	@bin/arakoon-lab watch $(WATCH)

watch-cost: ## memory and processor time of 10,000 idle watchers; updates beside them, and beside one that never reads (WATCH=flags)
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab watch-cost $(WATCH)

.PHONY: tls
tls: ## each mistake of TLS in words; under load, certificates rolled and clear text moved to TLS (TLSLAB="--only roll")
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab tls $(TLSLAB)

.PHONY: etcd-judge etcd-watchers etcd-locks etcd-speed etcd-steady
etcd-judge: ## the tests of Kubernetes and of etcd against our nodes, beside the real etcd (JUDGE="common traffic" STORES=arakoon RUN=REGEXP)
	@$(BUILD) -o bin/arakoon ./cmd/arakoon
	@cmd/arakoon/e2e/etcd/run judge $(JUDGE)
etcd-watchers: ## 200 watchers through etcd's client miss nothing while nodes are killed (TRIAL="-for 1m")
etcd-locks: ## 20 programs take one lock in turn through etcd's client: one that has lost it can't write
etcd-speed: ## puts, gets and events per second through gRPC, as ratios to an etcd that syncs
etcd-steady: ## ten minutes of puts with a compaction every 10 s: the file stops growing
etcd-watchers etcd-locks etcd-speed etcd-steady:
	@$(BUILD) -o bin/arakoon ./cmd/arakoon
	@cmd/arakoon/e2e/etcd/run trial $(@:etcd-%=%) $(TRIAL)

.PHONY: pictures
pictures: ## the status page in Chromium while things go wrong; writes docs/images/status-*.png (PICTURES="--all DIR")
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab pictures $(PICTURES)

.PHONY: alerts
alerts: ## each alert rule fires in a real Prometheus; the dashboard's queries (root, prometheus; ALERTS="--only RULE")
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab alerts $(ALERTS)

.PHONY: outside
outside: ## incidents that were reported of other databases: small disks, unplugged machines (root; OUTSIDE=-test.run=NAME)
	@$(GO) test -c -tags outside -o bin/outside ./cmd/arakoon/e2e/system
	@cd cmd/arakoon/e2e/system && ../../../bin/outside $(OUTSIDE)

# Without cgo, as in the image: a pod's root has nothing but the binary.
.PHONY: names
names: ## nodes with host names under load: their addresses change, the Kubernetes manifests are played (root; NAMES=-test.run=NAME)
	@$(GO) test -c -tags outside,names -o bin/names ./cmd/arakoon/e2e/system
	@cd cmd/arakoon/e2e/system && CGO_ENABLED=0 ../../../bin/names -test.run=^TestNames $(NAMES)

# A kind that the schema lacks is only a warning to the validator, so every object must be said to pass.
.PHONY: manifests
manifests: ## the Kubernetes manifests against the schema, strictly (needs Python, and PyPI once)
	@$(STEP) manifests sh -ec 'python3 -m venv bin/venv; \
	  bin/venv/bin/pip install -q --disable-pip-version-check kubernetes-validate==1.37.0; \
	  bin/venv/bin/kubernetes-validate --strict $(MANIFESTS) | tee bin/manifests.out; \
	  test $$(grep -c "^INFO.* passed " bin/manifests.out) = $$(grep -c ^kind: $(MANIFESTS))'

MANIFESTS ?= docs/deploy/kubernetes.yaml

.PHONY: attack attack-planted
attack: ## hostile clients and peers: the other clients must not notice (ATTACK="--only NAME" TLS=1)
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab attack $(ATTACK)

attack-planted: ## attacks on nodes without two of their defences: both must succeed
	@$(BUILD) -o bin/ ./cmd/arakoon-lab
	@$(BUILD) $(PLANTED) -o bin/arakoon-planted ./cmd/arakoon
	@! ARAKOON_PLANT=genesis-of-anybody bin/arakoon-lab attack --arakoon bin/arakoon-planted --only forged-genesis
	@! ARAKOON_PLANT=each-complaint-logged bin/arakoon-lab attack --arakoon bin/arakoon-planted --only noise-for-peers

##@ Every interleaving of a small cluster

.PHONY: explore explore-members cover-spec
explore: ## visits every reachable state and checks the rules of consensus there
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@echo $(EXPLORE) | $(STEP) explore xargs -n 1 -P $(or $(JOBS),2) bin/arakoon-sim explore --quiet --for 5m --bounds

# Each is walked to its end, the longest first: three ballots, a client value and a power
# loss; then two ballots and a power loss per node. Together half a minute on quiet cores.
EXPLORE ?= ballots=3,values=1,crashes=1,slow=0,catchup=0,standers=2,spec=0 \
  ballots=2,values=1,crashes=3,each=1,slow=0,catchup=0,standers=2 \
  waivers=1,ballots=2,values=0,crashes=1,slow=0,catchup=0,standers=2 \
  ballots=2,values=0,crashes=0,slow=0,alarms=1 \
  ballots=1,values=1,crashes=0,hints=1,alarms=1 \
  nodes=2,replace=1,delta=3,values=1,crashes=1,slow=0 \
  ballots=1,values=1,crashes=1

explore-members: ## the same while a voter is replaced, with a ballot before and one behind the boundary
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@echo $(REPLACED) | $(STEP) explore-members xargs -n 1 -P $(or $(JOBS),2) bin/arakoon-sim explore --quiet --for 10m --bounds

# One of three, whose successor catches up and votes; one of three, the master or not; one of two,
# with late syncs and a power loss. A walk fails unless it ends, and got behind the boundary.
REPLACED ?= replace=3,standers=1,values=0,crashes=0,slow=0 \
  replace=1,values=0,crashes=0,slow=0,catchup=0 \
  nodes=2,replace=1,values=0,crashes=1

cover-spec: ## how many of the spec's states and transitions the core reaches, and why not the others
	@$(BUILD) -o bin/arakoon-sim ./cmd/arakoon-sim
	@bin/arakoon-sim explore --quiet --cover $(or $(MODEL),MCcore)

##@ With known bugs put in

.PHONY: planted test-planted
planted: ## bin/arakoon-sim-planted, with a switch for every planted bug
	@$(BUILD) $(PLANTED) -o bin/arakoon-sim-planted ./cmd/arakoon-sim

test-planted: ## tests that need planted bugs: schedules, shrinking, scenarios, workers
	@$(STEP) test-planted sh -ec '$(GO) test -count=1 $(PLANTED) ./sim/... ./cmd/arakoon-sim ./model/explore -run "Plant|Schedules|Shrink|Hunt|Page|Mutants"'

.PHONY: builds
builds: ## the same seeds give the same runs in every build: race detector, ints of 32 bits
	@$(STEP) builds $(GO) test -count=1 -tags builds -run TestSameRunInEveryBuild ./cmd/arakoon-sim

.PHONY: hunt-planted scenarios-planted power-planted torture-planted
hunt-planted: ## must fail: the simulator ranges over a map, so a seed's second run differs
	@$(BUILD) $(PLANTED) -o bin/arakoon-sim-planted ./cmd/arakoon-sim
	@bin/arakoon-sim-planted hunt --profile smoke --plant map-range --again 10; test $$? -eq 12

scenarios-planted: ## the scenarios, each with the planted bug that must turn it red
	@$(BUILD) $(PLANTED) -o bin/arakoon-sim-planted ./cmd/arakoon-sim
	@bin/arakoon-sim-planted scenarios --planted

power-planted: ## must fail: votes leave before the sync, so power loss loses data
	@$(BUILD) $(PLANTED) -o bin/arakoon-sim-planted ./cmd/arakoon-sim
	@! bin/arakoon-sim-planted power --plant vote-before-sync --outcome-only --stride 7

torture-planted: ## must fail: reads are served without a lease, so some are stale
	@$(BUILD) -o bin/ ./cmd/arakoon-lab
	@$(BUILD) $(PLANTED) -o bin/arakoon-planted ./cmd/arakoon
	@! ARAKOON_PLANT=read-without-lease bin/arakoon-lab torture --arakoon bin/arakoon-planted $(TORTURE)

##@ Specifications in TLA+ (Java and Maven)

.PHONY: tla tla-long tla-traces
tla: ## checks the short models; those with a rule left out must fail (TLA=flags)
	@$(BUILD) -o bin/tla ./cmd/internal/tlacheck
	@bin/tla $(TLA)

tla-traces: ## checks 100 simulated runs against the spec, step by step (TLA=flags)
	@$(BUILD) -o bin/tla ./cmd/internal/tlacheck
	@bin/tla --traces $(or $(TRACES),100) $(TLA)

tla-long: ## checks all models: an hour or two (TLA=flags)
	@$(MAKE) tla TLA="--tier all --heap 6144 $(TLA)"

.PHONY: oracle
oracle: ## compares the Go version of the spec (model/spec) with the original (ORACLE="--models all")
	@$(BUILD) -o bin/tla ./cmd/internal/tlacheck
	@bin/tla --oracle $(ORACLE)

##@ Speed

.PHONY: quickbench
quickbench: ## updates and reads per second beside an echo of the same frames (QUICKBENCH=flags; --tls: with TLS and without)
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab quickbench $(QUICKBENCH)

.PHONY: bench-peers
bench-peers: ## the same loads on ours, on etcd and on an earlier build, with goals; six minutes (BENCH="--against BINARY --only updates")
	@$(BUILD) -o bin/ ./cmd/arakoon
	@$(GO) build -C cmd/arakoon/e2e/etcd -buildvcs=false -o $(CURDIR)/bin/etcd-judge/etcd go.etcd.io/etcd/server/v3
	@$(GO) build -C cmd/arakoon/e2e/etcd/benchpeers -buildvcs=false -o $(CURDIR)/bin/bench-peers .
	@ETCD=bin/etcd-judge/etcd bin/bench-peers $(BENCH)

.PHONY: bigstore catchup empty handover steady sites import
bigstore: ## ten million keys: restart, memory, checkpoints, ranges, throughput (BIGSTORE=flags)
catchup: ## a node that was away catches up by log and snapshot, under load (CATCHUP=flags)
empty: ## a node that has lost its disk catches up with two million keys (EMPTY=flags)
handover: ## the gap between two writes when mastership moves (HANDOVER=flags)
steady: ## ten minutes of full load with checkpoints, rolls and collapse (STEADY=flags)
sites: ## a datacentre is lost; the other one proves what was acknowledged (SITES=flags)
import: ## a million entries of the OCaml Arakoon's log are imported, beside a load of the same keys (IMPORT=flags)
bigstore catchup empty handover steady sites import:
	@$(BUILD) -o bin/ ./cmd/arakoon ./cmd/arakoon-lab
	@bin/arakoon-lab trial $@ $($(shell echo $@ | tr a-z A-Z))

##@ Releases

.PHONY: release package client-module
release: ## bin/release: binaries, deb, rpm and images of the last commit, with checksums (PLATFORMS=linux/amd64)
	@.ci/release

package: ## the release made twice; its deb installed, upgraded and removed in a clean Debian; its image run (root)
	@.ci/package

client-module: ## a program outside the tree uses the client, and gets nothing else with it
	@$(STEP) client-module .ci/client-module

##@ The whole project

.PHONY: cover
cover: ## statements of core and kvstore that tests and simulated runs reach: at least COVERED percent
	@rm -rf bin/cover && mkdir -p bin/cover
	@$(GO) test $(COVER) ./core/... ./kvstore/... ./sim/... -args -test.gocoverdir=$(CURDIR)/bin/cover
	@$(GO) build $(COVER) -o bin/arakoon-sim-cover ./cmd/arakoon-sim
	@GOCOVERDIR=bin/cover bin/arakoon-sim-cover hunt --profile ci --from 1 --seeds 100 --jobs 2
	@$(GO) tool covdata textfmt -i=bin/cover -o bin/cover.out
	@$(GO) tool cover -func=bin/cover.out | awk -v least=$(COVERED) '/^total/ { share = $$3 + 0 } \
	  END { print "covered share=" share "% least=" least "%"; exit share < least }'

COVER = -cover -coverpkg=./core/...,./kvstore/...
COVERED ?= 95

.PHONY: golden
golden: ## replays the real Arakoon's recorded traffic, byte for byte (TINY=1 TLS=1)
	@$(GO) run ./cmd/arakoon-lab golden

.PHONY: tidy
tidy: ## imports, bans, lengths, words, citations: prints what breaks a rule
	@$(STEP) tidy $(GO) run ./cmd/internal/archcheck

.PHONY: nightly
nightly: ## what takes long, all of it, whatever fails: hunts, power, mutants, torture, trials, fuzz; about two hours
	@.ci/nightly $(NIGHTLY)

.PHONY: status
status: ## runs targets and writes their last lines into docs/status.md (WHAT='demo "hunt FOR=10m"')
	@STATUS=1 .ci/nightly $(or $(WHAT),$(NIGHTLY))

NIGHTLY = lint "test RACE=1" regress "hunt FOR=10m" "hunt PROFILE=soak FOR=10m" builds simtest test-planted tla tla-traces oracle explore-members hunt-planted power treecrash \
	etcd-judge etcd-watchers etcd-locks etcd-speed etcd-steady bench-peers \
	mutants torture "torture TINY=1" "torture TLS=1" "golden TLS=1" upgrade functions heal members watch watch-cost tls alerts "pictures PICTURES=--out=bin/pictures" attack "attack TLS=1" attack-planted outside names manifests bigstore catchup empty handover steady sites import client-module package fuzz

.PHONY: ci
ci: ## what continuous integration runs
	@.ci/run
