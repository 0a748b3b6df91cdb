# The benchmarks. Most write their page in docs/benchmarks.

.PHONY: bench-hot-row bench-admission bench-lambda bench-landing bench-kernel bench-day bench-adopt bench-edits bench-growth

# The profile of `make package`. With the package muster, the libraries also have the same features, and are compiled once.
BUILD_DIST := cargo build --quiet --profile dist --package muster
DIST := $(or $(CARGO_TARGET_DIR),target)/dist
# BENCH_MUSTER=FILE names the command of `make package`, and saves its build.
BUILD_MEASURED := $(if $(BENCH_MUSTER),true,$(BUILD_DIST) --bin muster)
MEASURED := $(abspath $(or $(BENCH_MUSTER),$(DIST)/muster))

# The build comes first, so that no compiler runs during the measurement. ARGS='--quick' takes a minute and writes nothing.
bench-hot-row: ## Measure operations on a popular row, merged and plain, with a replica; writes shared/COUNTERS.md (15 minutes)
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
GROWTH_TIMES = + test(=database::costly::growth::table::ratios) + test(/^values::recording::slow::/)
bench-growth: ## Count calls, rows and statements against their goals, and time rounds and audits behind a million requests; an hour
	@$(MUSTER) tools nextest
	@: > .muster/growth.txt
	@printf '| count | measured | goal | |\n|---|---|---|---|\n' > .muster/goals.txt
	@GOALS='$(CURDIR)/.muster/goals.txt' GROWTH='$(ARGS) ' $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --profile long --run-ignored all --no-capture -E 'test(/_reaches_its_goal$$/) $(if $(filter --counts,$(ARGS)),,$(GROWTH_TIMES))'; status=$$?; cat .muster/growth.txt .muster/goals.txt; echo "growth: $$(grep -c '| met |$$' .muster/goals.txt) counts reach their goals"; exit $$status
