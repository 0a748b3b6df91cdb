# The build for Lambda, and the stack on a local cloud.

.PHONY: deploy-guide stack-install sam-build sizes cold-start least-privilege

deploy-guide: ## Run the journey only against a stack, in a local cloud that enforces IAM
	@$(MAKE) --no-print-directory journey ARGS='--only stack $(ARGS)'

stack-install: ## Install two stacks with the SAM CLI on a local cloud, add a team, and upgrade them; some minutes
	@$(MUSTER) tools stack sql
	@cargo build --quiet --workspace --bin muster --bin local
	@functions=$$($(MUSTER) functions) && env -u DATABASE_URL -u TEST_GITEA $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- \
		$(VENV_PYTHON) cloud.stack_install "$$functions" "$${CARGO_TARGET_DIR:-target}/debug"

sam-build: ## Build all functions with `sam build`, like a deployment but not optimized
	@$(MUSTER) tools stack lint lambda
	@$(VENV_PYTHON) cloud.check_template build quick

# It takes some minutes on two cores.
sizes: ## Build all functions for release with `sam build`, and print the sizes of their binaries
	@$(MUSTER) tools stack lint lambda
	@$(VENV_PYTHON) cloud.check_template build

# It uses the binaries of `make sizes`. The debug binaries of `make demo` in .muster/functions are larger and slower.
cold-start: ## Measure how fast the functions from `make sizes` start and answer
	@test -d .aws-sam/build || { echo 'run `make sizes` first'; exit 1; }
	@$(MUSTER) with-mysql -- sh -c '$(MUSTER) migrate && $(PYTHON) cloud.cold_start .aws-sam/build'

least-privilege: ## Call each action of each role on a local cloud that enforces IAM, with and without its statement
	@$(MUSTER) tools stack
	@$(VENV_PYTHON) cloud.least_privilege
