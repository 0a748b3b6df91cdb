# The checks of files that are no Rust, and the tests that follow the manual. `.ci/run` calls most of them.

.PHONY: accept-guarantees check-template check-alerts check-python check-page check-openapi check-without-demo journey api-fuzz page-test test-sign-in test-tutorial test-jobs test-local test-fresh-system

accept-guarantees: ## Write only the table of all guarantees; needs no database
	@$(MUSTER) tools nextest
	@MUSTER_ACCEPT=1 cargo nextest run --workspace --test all --profile accept-guarantees

check-template: ## Check template.yaml offline: cfn-lint, SAM, SAM's output, deployment rules, checkov, and the roles
	@$(MUSTER) tools stack lint
	@$(VENV_PYTHON) cloud.check_template
	@$(VENV_PYTHON) cloud.least_privilege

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
	@$(VENV_PYTHON) interfaces.check_openapi

# With --workspace, third-party crates keep their features. So only `muster` is compiled again.
check-without-demo: ## Check that `muster` compiles without its feature `demo`, and then contains no local server
	@cargo build --quiet --workspace --bin muster --no-default-features
	@crates=$$(cargo tree --package muster --no-default-features --edges normal --prefix none) && ! echo "$$crates" | grep -E '^(servers|local) '

# It changes settings and users of its servers, so they are always new. ARGS='--only serve' runs one half.
# ARGS='--archive FOLDER' installs an unpacked archive of `make package`.
journey: ## Run one journey, from setup to a team with two repositories, against `muster serve` and against a stack, on a real Gitea
	@$(MUSTER) tools stack browser sql openapi aws
	@$(VENV_PYTHON) browser.chromium
	@cargo build --quiet --workspace --bin muster --bin local
	@functions=$$($(MUSTER) functions) && env -u DATABASE_URL -u TEST_GITEA $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- \
		$(VENV_PYTHON) journey --muster "$${CARGO_TARGET_DIR:-target}/debug/muster" --functions "$$functions" $(ARGS)

# The seed is fixed, so that a failure can be repeated.
api-fuzz: ## Send valid and invalid calls to `muster serve`, and compare its answers with docs/openapi.yaml; a minute
	@$(MUSTER) tools fuzz
	@cargo build --quiet --workspace --bin muster --bin local
	@$(MUSTER) with-mysql -- $(VENV_PYTHON) interfaces.api_fuzz

# local/python/browser/page_test.py clicks. It finds Chromium on PATH or by MUSTER_BROWSER. If there is none, root installs it with apt.
page-test: ## Test the page in headless Chromium with mouse, keyboard and a telephone's screen; a minute
	@$(MUSTER) tools nextest browser sql
	@$(VENV_PYTHON) browser.chromium
	@$(MUSTER) with-mysql -- cargo nextest run --workspace --profile long --run-ignored only --success-output immediate -E 'test(/^quick::page::a_person_/)'

# MUSTER_SCREENSHOTS=FOLDER keeps a picture of each view.
test-sign-in: ## Run only the journey's team on `muster serve`: sign in at Gitea, then ask and approve in Chromium; a minute or two
	@$(MAKE) --no-print-directory journey ARGS='--only page $(ARGS)'

test-tutorial: ## Follow docs/TUTORIAL.md on a real Gitea, with Muster's own MySQL; some minutes
	@$(MUSTER) tools stack browser sql
	@$(VENV_PYTHON) browser.chromium
	@cargo build --quiet --workspace --bin muster --bin local
	@env -u TEST_GITEA $(MUSTER) with-gitea -- $(VENV_PYTHON) guides.tutorial_test "$${CARGO_TARGET_DIR:-target}/debug/muster"

# It needs `act`, `gitlab-ci-local`, `rsync` and `wget` on PATH.
test-jobs: ## Run action.yml and templates/set.yml against Muster and a real Gitea; two minutes
	@cargo build --quiet --bin muster
	@$(MUSTER) with-gitea -- $(PYTHON) guides.jobs_test "$${CARGO_TARGET_DIR:-target}/debug/muster"

# ARGS=watch runs one part: see local_test.py.
test-local: ## Run the commands of the README and DEVELOP.md on `make run`, and ROUNDS.md and each sample of events/ on `make watch`; some minutes
	@$(MUSTER) tools lambda
	@$(PYTHON) guides.local_test "$${CARGO_TARGET_DIR:-target}/debug/local" $(ARGS)

# It needs root and `debootstrap`.
test-fresh-system: ## Start the demo in a new minimal Debian, as a user who is not root; some minutes
	@cargo build --quiet --bin muster
	@$(PYTHON) guides.fresh_system_test "$${CARGO_TARGET_DIR:-target}/debug/muster"
