# All targets need a Rust toolchain, Python 3 and, for MySQL, an installed `mysqld`, apt or conda.
# Targets with Gitea need a `gitea` on PATH or conda. micromamba and mamba count as conda.
# Downloads stay in .muster of this checkout.

# --bin, not --package: cargo then uses the features of the whole workspace, and compiles nothing twice.
MUSTER := cargo run --quiet --bin local --
# For the first step of the targets that people start with: the first build takes minutes.
MUSTER_WITH_PROGRESS := cargo run --bin local --
# Last on PATH, so that your own tools have priority.
export PATH := $(PATH):$(CURDIR)/.muster/venv/bin
# Each runs a module of local/python: with the system's Python, or with the packages that `local tools` has installed.
PYTHON := env PYTHONPATH=$(CURDIR)/local/python python3 -m
VENV_PYTHON := env PYTHONPATH=$(CURDIR)/local/python .muster/venv/bin/python -m
# Python's packages are installed without compiled modules. With this variable, each start would compile them again.
unexport PYTHONDONTWRITEBYTECODE
# With RUST_BACKTRACE, only panics get a backtrace. The tests cause many errors on purpose, and each backtrace takes time.
export RUST_LIB_BACKTRACE ?= 0
# Additional arguments of the test runner: make test ARGS='admission_is_idempotent'
ARGS ?=

.PHONY: help run demo watch test test-one test-e2e test-slow proof accept test-gitea package clean
.DEFAULT_GOAL := help

help:
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-11s %s\n", $$1, $$2 }' Makefile
	@echo 'The files in local/make describe the other targets: the benchmarks (bench-*), and the parts of .ci/run and of `make proof`.'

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

test-slow: ## Run the end-to-end and the slow tests, which `make test` leaves out
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --ignore-default-filter -E 'not default() - binary(=forges)' --no-tests=fail $(ARGS)

# ARGS='storm faults' runs these parts. SINCE=COMMIT shortens the longest parts: see local/python/release/proof_changes.py.
proof: ## Run all long checks that have not passed on this code, and record their counts in tests/proof.json; hours
	@$(PYTHON) release.proof $(ARGS)

accept: ## Write the reviewed output that tests compare with the code (plans, locks, tables in docs); ARGS=plans: only one
	@$(MUSTER) tools nextest
	@rm -f .muster/accepted.txt
	@MUSTER_ACCEPT=1 INSTA_UPDATE=always $(MUSTER) with-mysql -- cargo nextest run --workspace --profile accept --no-tests=fail $(ARGS)
	@cat .muster/accepted.txt 2>/dev/null || echo 'nothing differs'

test-gitea: ## Run the forge's contract and the journeys against a real Gitea and MySQL; some minutes
	@$(MUSTER) tools nextest
	@cargo build --quiet --bin muster
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --test forges --profile gitea --no-tests=fail $(ARGS)

# It optimizes each program at link time, which takes long.
package: ## Pack a static binary, its manual and completions, template.yaml and the functions' zips into target/package
	@$(PYTHON) release.package

clean: ## Remove builds, downloads and temporary files
	@rm -rf .muster .aws-sam
	@cargo clean --quiet

include local/make/*.mk
