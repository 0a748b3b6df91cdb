# The tests on other databases, and on each forge.

.PHONY: test-main-cases test-mariadb test-mariadb-short test-oldest-mysql failover test-gitlab test-github forge-clients

test-main-cases: ## Run the main cases of each forge and of the command: a selection from test-e2e and the forges' targets
	@$(MUSTER) tools nextest
	@$(MUSTER) with-mysql -- $(MUSTER) with-gitea -- cargo nextest run --workspace --profile main-cases --no-tests=fail $(ARGS)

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

forge-clients: ## Open and merge merge requests on the GitLab stand-in with python-gitlab and glab
	@$(MUSTER) tools clients
	@$(VENV_PYTHON) interfaces.forge_clients
