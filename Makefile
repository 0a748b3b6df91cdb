# All targets need a Rust toolchain, Python 3 and, for MySQL, an installed `mysqld`, apt or conda.
# Targets with Gitea need a `gitea` on PATH or conda. micromamba and mamba count as conda.
# Downloads stay in .muster of this checkout.

# --bin, not --package: cargo then uses the features of the whole workspace, and compiles nothing twice.
MUSTER := cargo run --quiet --bin local --
# For the first step of the targets that people start with: the first build takes minutes.
MUSTER_WITH_PROGRESS := cargo run --bin local --
# Last on PATH, so that your own tools have priority.
export PATH := $(PATH):$(CURDIR)/.muster/venv/bin
# Python's packages are installed without compiled modules. With this variable, each start would compile them again.
unexport PYTHONDONTWRITEBYTECODE
# With RUST_BACKTRACE, only panics get a backtrace. The tests cause many errors on purpose, and each backtrace takes time.
export RUST_LIB_BACKTRACE ?= 0
# Additional arguments of the test runner: make test ARGS='admission_is_idempotent'
ARGS ?=

.PHONY: help run demo watch test test-one test-main-cases test-e2e test-slow proof accept accept-guarantees check-page check-openapi test-mariadb test-mariadb-short test-gitea gitea-races review-races storm sweeps crowd soak histories helm-judge renames new-files plans mutants forge-clients crash-matrix close-races bench-admission bench-lambda bench-landing bench-hot-row bench-kernel bench-growth bench-edits bench-day bench-adopt check-template check-python check-without-demo journey deploy-guide stack-install stack-update sam-build sizes cold-start least-privilege api-fuzz fuzz page-test test-sign-in test-tutorial package clean test-oldest-mysql failover test-release check-alerts test-gitlab test-github test-jobs test-local test-fresh-system
.DEFAULT_GOAL := help

DAILY := run demo watch test test-one test-e2e test-slow test-gitea accept proof package clean
help:
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / && index(" $(DAILY) ", " " $$1 " ") { printf "  make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo 'The Makefile describes the other targets: the benchmarks (bench-*), and the parts of .ci/run and of `make proof`.'

run: ## Start everything, land sample requests in a real repository, run until Ctrl-C; FORGE=gitea: on a real Gitea
	@$(MUSTER_WITH_PROGRESS) run

demo: ## Do the same, then stop. Exits 0, or prints the error
	@$(MUSTER_WITH_PROGRESS) demo

watch: ## Start everything with hot reload of the functions (cargo lambda watch)
	@$(MUSTER_WITH_PROGRESS) watch

# rustdoc starts slowly, so it runs only if `make test` has no filter.
test: ## Run the tests against a real MySQL (DATABASE_URL is used if set)
	@$(MUSTER_WITH_PROGRESS) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --no-tests=fail $(ARGS)
	@$(if $(ARGS),,cargo test --quiet --workspace --doc)

# It builds one test program, not all of them.
test-one: ## After an edit of a transaction: run the tests of tests/tests/all with these names: make test-one ARGS=claim::
	@test -n "$(firstword $(ARGS))" || { echo 'name the tests: make test-one ARGS=claim::'; exit 2; }
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --test all --ignore-default-filter --no-tests=fail $(ARGS)

test-e2e: ## Run the end-to-end tests: commands, server and functions as processes, upgrades, and costly special cases
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --ignore-default-filter -E 'not default() - binary(=forges) - test(/(^|::)slow::/)' --no-tests=fail $(ARGS)

test-main-cases: ## Run the main cases of each forge and of the command: a selection from test-e2e and the forges' targets
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --profile main-cases --no-tests=fail $(ARGS)

test-slow: ## Run the end-to-end and the slow tests, which `make test` leaves out
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --ignore-default-filter -E 'not default() - binary(=forges)' --no-tests=fail $(ARGS)

# ARGS='storm faults' runs these parts. SINCE=COMMIT shortens the longest parts: see local/python/proof_changes.py.
proof: ## Run all long checks that have not passed on this code, and record their counts in tests/proof.json; hours
	@python3 local/python/proof.py $(ARGS)

accept: ## Write the reviewed output that tests compare with the code (plans, locks, tables in docs); ARGS=plans: only one
	@$(MUSTER) tools nextest
	@rm -f .muster/accepted.txt
	@MUSTER_ACCEPT=1 INSTA_UPDATE=always $(MUSTER) with-mysql -- cargo nextest run --workspace --profile accept --no-tests=fail $(ARGS)
	@cat .muster/accepted.txt 2>/dev/null || echo 'nothing differs'

accept-guarantees: ## Write only the table of all guarantees; needs no database
	@$(MUSTER) tools nextest
	@MUSTER_ACCEPT=1 cargo nextest run --workspace --test all --profile accept-guarantees

test-mariadb: ## Run the tests of the database against a real MariaDB 10.11 (MARIADB_URL is used if set)
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mariadb -- cargo nextest run --workspace --profile mariadb --no-tests=fail $(ARGS)

# Other tests run the SQL of the omitted modules. The tests of the migrations stay, because they depend on the server.
test-mariadb-short: ## The same without the modules `slow`, `e2e` and `scenarios`, in a quarter of the time
	@$(MAKE) --no-print-directory test-mariadb ARGS="-E 'not test(/(^|::)(slow|e2e|scenarios)::/) + test(/^e2e::migrations::/)'"

# ARGS='--ignore-default-filter ops::' chooses other tests.
test-oldest-mysql: ## Run the journeys and the main tests of the database against MySQL 8.0.19 from conda-forge
	@$(MUSTER) tools nextest
	@$(MUSTER) with-oldest-mysql -- cargo nextest run --workspace --test all --profile oldest-mysql --no-tests=fail $(ARGS)

failover: ## Stop and kill the primary of three MySQL servers behind MySQL Router, under load; needs Debian; some minutes
	@cargo test --quiet --workspace --test commands -- --ignored --exact --nocapture failover::no_request_is_lost_or_doubled_when_the_primary_fails

RELEASE := af3733bd
RELEASE_BINARY ?= .muster/muster-$(RELEASE)
test-release: $(RELEASE_BINARY) ## Run the last release beside today's binary on today's schema; builds it from Git, unless RELEASE_BINARY names it
	@$(MUSTER) tools nextest
	@RELEASE_BINARY='$(abspath $(RELEASE_BINARY))' $(MUSTER) with-mysql -- cargo nextest run --workspace --test commands --profile long --no-tests=fail --run-ignored only -E 'test(/^last_release::/)'

.muster/muster-$(RELEASE):
	@git cat-file -e '$(RELEASE)^{commit}' || { echo 'fetch the whole history with `git fetch --unshallow`, or set RELEASE_BINARY'; exit 1; }
	@mkdir -p $@.build && git archive $(RELEASE) | tar -x -C $@.build
	@cd $@.build && cargo build --locked --bin muster --target-dir target
	@mv $@.build/target/debug/muster $@ && rm -rf $@.build

test-gitea: ## Run the forge's contract and the journeys against a real Gitea and MySQL; some minutes
	@$(MUSTER) tools nextest
	@cargo build --quiet --bin muster
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --test forges --profile gitea --no-tests=fail $(ARGS)

test-gitlab: ## Run the forge's contract and the adapter's tests against the stand-in for GitLab, and test the stand-in
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --test forges --profile gitlab --no-tests=fail $(ARGS)

# It needs Node.js 20 and npm. GitHub's published schemas and examples take 430 MB in .muster/github.
test-github: ## Run the forge's contract and the journeys against the stand-in for GitHub, and validate each call by GitHub's schemas
	@command -v npm >/dev/null || { echo 'install Node.js 20 or later, with npm'; exit 1; }
	@$(MUSTER) tools nextest
	@rm -rf .muster/github/calls && mkdir -p .muster/github/calls
	@cd .muster/github && { cmp -s ../../local/node/package.json installed || { cp ../../local/node/package.json . && npm install --loglevel=error --ignore-scripts --no-audit --no-fund && cp package.json installed; }; }
	@GITHUB_CALLS='$(CURDIR)/.muster/github/calls' $(MUSTER) with-mysql -- cargo nextest run --workspace --test forges --profile github --no-tests=fail $(ARGS)
	@node local/node/check_github.mjs .muster/github

gitea-races: ## Race closes and hang-ups against merges on a real Gitea, RACES times (200); a quarter of an hour
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo test --quiet --workspace --test forges -- --ignored --exact --nocapture races::no_request_differs_from_git_after_a_race

review-races: ## Race a code owner's objection against the merge on a real Gitea, 50 times; some minutes
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo test --quiet --workspace --test forges -- --ignored --nocapture objections::

storm: ## Run 64 triggers x 500 rounds, admissions and settlements at once, and 60 incidents; a quarter of an hour
	@$(MUSTER) tools nextest
	@rm -f .muster/storm.txt
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(/^stress::storm::.*at_full_size$$/)'
	@cat .muster/storm.txt

# COMMANDS='Claim Pause' runs only these commands, and the pairs with one of them.
SWEEPS ?= fault_sweep|killed|interleavings
sweeps: ## Inject a fault, a crash and each other command at every statement of every command; an hour or more
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(/^scenarios::($(SWEEPS))::at_every_point$$/)'

crowd: ## Test thousands of requests for one file, also while people edit it by hand, and a round behind 10,000 of them
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(/::(shared_files|neighbours)::slow::crowd::/)'

soak: ## Compare random histories with the model for SOAK_S seconds (300)
	@$(MUSTER) tools nextest
	@rm -f .muster/soak.txt
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(=stress::model::soak)'
	@cat .muster/soak.txt

# SEED=7 plays one history, and shortens it if it fails. SEED=200..400 plays other histories. muster/tests/commands/histories/README.md has more settings.
histories: ## Let a random team use the real program, and judge it by the manual and Git; up to an hour. FORGE=gitea: on a real Gitea
	@$(MUSTER) with-mysql -- $(if $(filter gitea,$(FORGE)),$(MUSTER) with-gitea --) cargo test --quiet --workspace --test commands -- --ignored --exact --nocapture histories::many_histories_keep_the_promises

# SEEDS=7 plays one story, and SEEDS=0..300 plays 300. ARGS=--verbose also prints the stories that pass.
SEEDS ?= 0..20
helm-judge: ## Play random stories of promotions and rollbacks, and let real Helm judge each step; a minute or two
	@cargo build --quiet --workspace --bin muster --bin local
	@helm=$$($(MUSTER) helm) && PYTHONPATH=local/python python3 -m helm_judge --muster "$${CARGO_TARGET_DIR:-target}/debug/muster" --helm "$$helm" --seeds $(SEEDS) $(ARGS)

# CELLS='held aftermerge' plays only the cells whose names have these words.
renames: ## Rename files in each state of an access or a key, and compare with the same stories without a rename; some minutes
	@$(MUSTER) with-mysql -- cargo test --quiet --workspace --test commands -- --ignored --exact --nocapture histories::renames::each_story_ends_as_without_its_move

new-files: ## Add unrelated files beside deleted ones, and compare with the same stories without a deletion; some minutes
	@$(MUSTER) with-mysql -- cargo test --quiet --workspace --test commands -- --ignored --exact --nocapture histories::renames::each_new_file_ends_as_without_a_deletion

plans: ## Check statement plans and transaction locks with a history of 200,000 requests; half an hour
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(/^database::plans::/)' $(ARGS)

# This takes half an hour, with one build of a copy. ARGS='S-claim' runs only the mutants whose ids begin with S-claim.
mutants: ## Remove the guards that tests/mutants.yaml lists, one at a time, and check that tests fail
	@$(MUSTER) with-mysql -- $(MUSTER) mutants $(ARGS)

# `cargo test`, not nextest, so that the summary is the last line. CRASH_PARALLEL cells (default 8) run at the same time.
# A stopped run goes on from its results in .muster, unless the code has changed.
# CRASH_EVERY=10 and CRASH_STORIES=Round run a part of the cells, and do not write the page.
crash-matrix: ## Kill every function at every boundary, after every answer of the forge; writes tests/tests/crashes/CRASH_MATRIX.md (long)
	@$(MUSTER) with-mysql -- cargo test --quiet --workspace --test crashes -- --ignored --exact --nocapture killed::the_whole_crash_matrix

close-races: ## Close a merge request while the forge merges it, 500 times, in every order
	@RACES=$${RACES:-500} $(MUSTER) with-mysql -- cargo test --quiet --workspace --test crashes -- --exact --nocapture close_races::no_merge_is_lost_in_any_order_of_close_and_merge

# The profile of `make package`. With the package muster, the libraries also have the same features, and are compiled once.
BUILD_DIST := cargo build --quiet --profile dist --package muster
DIST := $(or $(CARGO_TARGET_DIR),target)/dist
# BENCH_MUSTER=FILE names the command of `make package`, and saves its build.
BUILD_MEASURED := $(if $(BENCH_MUSTER),true,$(BUILD_DIST) --bin muster)
MEASURED := $(abspath $(or $(BENCH_MUSTER),$(DIST)/muster))

# The build comes first, so that no compiler runs during the measurement. ARGS='--quick' takes a minute and writes nothing.
bench-hot-row: ## Measure operations on a popular row, merged and plain, with a replica; writes docs/benchmarks (15 minutes)
	@$(BUILD_DIST) --package muster-bench --bin hot-row
	@$(MUSTER) with-replicated-mysql -- $(DIST)/hot-row $(ARGS)

bench-admission: bench-landing ## Measure grants of a popular target: in groups, alone and plain; writes docs/benchmarks (15 minutes)
	@$(BUILD_DIST) --package muster-bench --bin admission
	@$(MUSTER) with-replicated-mysql -- $(DIST)/admission --landing .muster/landing.json $(ARGS)

# The local Runtime API needs little processor time, so only `admit` is optimized.
bench-lambda: ## Measure `admit` with 64 invocations in one process, and in 64 sandboxes; writes docs/benchmarks (two minutes after the build)
	@$(BUILD_DIST) --package admit --bin admit
	@cargo build --quiet --workspace --bin admission
	@built="$${CARGO_TARGET_DIR:-target}"; $(MUSTER) with-replicated-mysql -- "$$built/debug/admission" --lambda $(DIST)/admit $(ARGS)

bench-landing: ## Measure the time from a POST to MERGED in an idle partition, with and without webhooks, and beside a direct merge on Gitea; two minutes after the build
	@$(MUSTER) tools nextest
	@$(BUILD_MEASURED)
	@PROGRAM='$(MEASURED)' $(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --no-capture -E 'test(=landing::seconds_from_post_to_merged)'
	@BENCH_MUSTER='$(MEASURED)' $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo test --quiet --workspace --test forges -- --ignored --exact --nocapture landing::seconds_of_a_set_without_ci_and_webhook

bench-kernel: ## Compare admissions with the least work of the database, and only print the result; bench-growth measures claims
	@$(BUILD_DIST) --package muster-bench --bin admission
	@$(MUSTER) with-replicated-mysql -- $(DIST)/admission --quick $(filter-out --quick,$(ARGS))

# It keeps each part in .muster/day until the end, and continues there after an interruption. ARGS can have:
# - names of parts, or their beginnings: rough-three, rough-six, rough-pulls, rough-runners, reviewed, clean-muster, clean, burst, tenfold.
#   It measures only these. Several such commands can run at once.
# - --report: writes the page and the plot. It takes the kept parts, and the other runs from day.json.
#   The four parts of the rough day are only replaced together.
# - --quick: a trial with five changes, which writes only into .muster.
bench-day: ## Replay a rough and a clean day of deploy jobs on a real Gitea, with and without Muster; writes docs/benchmarks (hours, or by parts)
	@[ '$(ARGS)' = --report ] || $(BUILD_MEASURED)
	@export BENCH_MUSTER='$(MEASURED)'; DAY='$(ARGS)' $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo test --quiet --workspace --test forges -- --ignored --exact --nocapture day::the_busy_day_and_a_burst

# FILES='250 2500' chooses other sizes.
bench-adopt: ## Time adopt, drift, offboard and a grant on a real Gitea with 2,500 and 25,000 files, and measure the server's memory
	@$(BUILD_MEASURED)
	@export BENCH_MUSTER='$(MEASURED)'; $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo test --quiet --workspace --test forges -- --ignored --exact --nocapture large::adopt_by_size

bench-edits: ## Time 1,000 edits of a 2 MB file, by format
	@cargo test --quiet --profile dist --package edits --test editor -- --ignored --nocapture

# ARGS=--quick is a short trial. ARGS=--counts omits the times, and ARGS='--ended 100000 --waiting 10000' takes them with fewer requests.
GROWTH_TIMES = + test(=database::growth::table::ratios) + test(/^values::recording::slow::/)
bench-growth: ## Count calls, rows and statements against their goals, and time rounds and audits behind a million requests; an hour
	@$(MUSTER) tools nextest
	@: > .muster/growth.txt
	@printf '| count | measured | goal | |\n|---|---|---|---|\n' > .muster/goals.txt
	@GOALS='$(CURDIR)/.muster/goals.txt' GROWTH='$(ARGS) ' $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --profile long --run-ignored all --no-capture -E 'test(/_reaches_its_goal$$/) $(if $(filter --counts,$(ARGS)),,$(GROWTH_TIMES))'; status=$$?; cat .muster/growth.txt .muster/goals.txt; echo "growth: $$(grep -c '| met |$$' .muster/goals.txt) counts reach their goals"; exit $$status

forge-clients: ## Open and merge merge requests on the GitLab stand-in with python-gitlab and glab
	@$(MUSTER) tools clients
	@.muster/venv/bin/python local/python/forge_clients.py

check-template: ## Check template.yaml offline: cfn-lint, SAM, SAM's output, deployment rules, checkov, and the roles
	@$(MUSTER) tools stack lint
	@.muster/venv/bin/python local/python/check_template.py
	@.muster/venv/bin/python local/python/least_privilege.py

# It uses a `promtool` on PATH, or fetches Debian's.
check-alerts: ## Check the alert rules for Prometheus, their test cases and a server's metrics with promtool
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --test commands --profile long --no-tests=fail --run-ignored only -E 'test(/^quick::metrics::promtool_/)'

check-python: ## Check the format and types of the scripts in local/python, and lint them
	@$(MUSTER) tools python
	@cd local/python && ../../.muster/venv/bin/ruff check --quiet . ../../docs/examples && ../../.muster/venv/bin/ruff format --check --quiet . ../../docs/examples
	@cd local/python && ../../.muster/venv/bin/mypy --no-error-summary .

check-page: ## Check the types of the page's scripts; needs Node.js 20 and npm
	@local/node/check_page.sh

check-openapi: ## Validate docs/openapi.yaml, and check the clients that two generators make of it; needs Python 3.11, Node.js 20 and npm
	@$(MUSTER) tools python openapi
	@.muster/venv/bin/python local/python/check_openapi.py

# With --workspace, third-party crates keep their features. So only `muster` is compiled again.
check-without-demo: ## Check that `muster` compiles without its feature `demo`, and then contains no local server
	@cargo build --quiet --workspace --bin muster --no-default-features
	@crates=$$(cargo tree --package muster --no-default-features --edges normal --prefix none) && ! echo "$$crates" | grep -E '^(servers|local) '

# It changes settings and users of its servers, so they are always new. ARGS='--only serve' runs one half.
# ARGS='--archive FOLDER' installs an unpacked archive of `make package`.
journey: ## Run one journey, from setup to a team with two repositories, against `muster serve` and against a stack, on a real Gitea
	@$(MUSTER) tools stack browser sql openapi aws
	@.muster/venv/bin/python local/python/chromium.py
	@cargo build --quiet --workspace --bin muster --bin local
	@functions=$$($(MUSTER) functions) && env -u DATABASE_URL -u TEST_GITEA $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- \
		env PYTHONPATH=local/python .muster/venv/bin/python -m journey --muster "$${CARGO_TARGET_DIR:-target}/debug/muster" --functions "$$functions" $(ARGS)

deploy-guide: ## Run the journey only against a stack, in a local cloud that enforces IAM
	@$(MAKE) --no-print-directory journey ARGS='--only stack $(ARGS)'

stack-install: ## Install two stacks with the SAM CLI on a local cloud, add a team, and upgrade them; some minutes
	@$(MUSTER) tools stack sql
	@cargo build --quiet --workspace --bin muster --bin local
	@functions=$$($(MUSTER) functions) && env -u DATABASE_URL -u TEST_GITEA $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- \
		.muster/venv/bin/python local/python/stack_install.py "$$functions" "$${CARGO_TARGET_DIR:-target}/debug"

STACK_RELEASE_FOLDER ?= .muster/stack-$(RELEASE)
stack-update: $(STACK_RELEASE_FOLDER) ## Update, roll back and delete stacks on a local cloud; builds a released stack from Git
	@$(MUSTER) tools stack sql
	@$(MUSTER) with-mysql -- .muster/venv/bin/python local/python/stack_update.py $< "$$($(MUSTER) functions)" "$${CARGO_TARGET_DIR:-target}/debug"

.muster/stack-$(RELEASE):
	@git cat-file -e '$(RELEASE)^{commit}' || { echo 'fetch the whole history with `git fetch --unshallow`'; exit 1; }
	@mkdir -p $@.build/release && git archive $(RELEASE) | tar -x -C $@.build
	@cd $@.build && cargo build --locked --workspace --bins --target-dir target && cp template.yaml release
	@cd $@.build && for name in $$(ls functions); do mv target/debug/$$name release; done
	@mv $@.build/release $@ && rm -rf $@.build

sam-build: ## Build all functions with `sam build`, like a deployment but not optimized
	@$(MUSTER) tools stack lint lambda
	@.muster/venv/bin/python local/python/check_template.py build quick

# It takes some minutes on two cores.
sizes: ## Build all functions for release with `sam build`, and print the sizes of their binaries
	@$(MUSTER) tools stack lint lambda
	@.muster/venv/bin/python local/python/check_template.py build

# It uses the binaries of `make sizes`. The debug binaries of `make demo` in .muster/functions are larger and slower.
cold-start: ## Measure how fast the functions from `make sizes` start and answer
	@test -d .aws-sam/build || { echo 'run `make sizes` first'; exit 1; }
	@$(MUSTER) with-mysql -- sh -c '$(MUSTER) migrate && python3 local/python/cold_start.py .aws-sam/build'

least-privilege: ## Call each action of each role on a local cloud that enforces IAM, with and without its statement
	@$(MUSTER) tools stack
	@.muster/venv/bin/python local/python/least_privilege.py

# The seed is fixed, so that a failure can be repeated.
api-fuzz: ## Send valid and invalid calls to `muster serve`, and compare its answers with docs/openapi.yaml; a minute
	@$(MUSTER) tools fuzz
	@cargo build --quiet --workspace --bin muster --bin local
	@$(MUSTER) with-mysql -- .muster/venv/bin/python local/python/api_fuzz.py

# ARGS=pack runs one target.
fuzz: ## Give generated inputs to the reader of Git packs and to the editor, each for FUZZ_S seconds (600)
	@python3 local/python/fuzz.py $(ARGS)

# local/python/page_test.py clicks. It finds Chromium on PATH or by MUSTER_BROWSER. If there is none, root installs it with apt.
page-test: ## Test the page in headless Chromium with mouse, keyboard and a telephone's screen; a minute
	@$(MUSTER) tools nextest browser sql
	@.muster/venv/bin/python local/python/chromium.py
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --success-output immediate -E 'test(/^quick::page::a_person_/)'

# MUSTER_SCREENSHOTS=FOLDER keeps a picture of each view.
test-sign-in: ## Run only the journey's team on `muster serve`: sign in at Gitea, then ask and approve in Chromium; a minute or two
	@$(MAKE) --no-print-directory journey ARGS='--only page $(ARGS)'

test-tutorial: ## Follow docs/TUTORIAL.md on a real Gitea, with Muster's own MySQL; some minutes
	@$(MUSTER) tools stack browser sql
	@.muster/venv/bin/python local/python/chromium.py
	@cargo build --quiet --workspace --bin muster --bin local
	@env -u TEST_GITEA $(MUSTER) with-gitea -- .muster/venv/bin/python local/python/tutorial_test.py "$${CARGO_TARGET_DIR:-target}/debug/muster"

# It needs `act`, `gitlab-ci-local`, `rsync` and `wget` on PATH.
test-jobs: ## Run action.yml and templates/set.yml against Muster and a real Gitea; two minutes
	@cargo build --quiet --bin muster
	@$(MUSTER) with-gitea -- python3 local/python/jobs_test.py "$${CARGO_TARGET_DIR:-target}/debug/muster"

# ARGS=watch runs one part: see local_test.py.
test-local: ## Run the commands of the README and DEVELOP.md on `make run`, and ROUNDS.md and each sample of events/ on `make watch`; some minutes
	@$(MUSTER) tools lambda
	@python3 local/python/local_test.py "$${CARGO_TARGET_DIR:-target}/debug/local" $(ARGS)

# It needs root and `debootstrap`.
test-fresh-system: ## Start the demo in a new minimal Debian, as a user who is not root; some minutes
	@cargo build --quiet --bin muster
	@python3 local/python/fresh_system_test.py "$${CARGO_TARGET_DIR:-target}/debug/muster"

# It optimizes each program at link time, which takes long.
package: ## Pack a static binary, its manual and completions, template.yaml and the functions' zips into target/package
	@python3 local/python/package.py

clean: ## Remove builds, downloads and temporary files
	@rm -rf .muster .aws-sam
	@cargo clean --quiet
