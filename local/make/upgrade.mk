# The last release beside today's code.

.PHONY: test-release stack-update

RELEASE := 55b4ef78
RELEASE_BINARY ?= .muster/muster-$(RELEASE)
test-release: $(RELEASE_BINARY) ## Run the last release on today's schema, and upgrade it by the changelog's steps; builds it from Git, unless RELEASE_BINARY names it
	@$(MUSTER) tools nextest stack browser sql
	@RELEASE_BINARY='$(abspath $(RELEASE_BINARY))' $(MUSTER) with-mysql -- cargo nextest run --workspace --test commands --profile long --no-tests=fail --run-ignored only -E 'test(/^last_release::/)'
	@$(VENV_PYTHON) browser.chromium
	@env -u DATABASE_URL -u TEST_GITEA $(MUSTER) with-mysql -- $(MUSTER) with-gitea -- \
		$(VENV_PYTHON) journey.upgrade --release '$(RELEASE_BINARY)' --muster "$${CARGO_TARGET_DIR:-target}/debug/muster"

.muster/muster-$(RELEASE):
	@git cat-file -e '$(RELEASE)^{commit}' || { echo 'fetch the whole history with `git fetch --unshallow`, or set RELEASE_BINARY'; exit 1; }
	@mkdir -p $@.build && git archive $(RELEASE) | tar -x -C $@.build
	@cd $@.build && cargo build --locked --bin muster --target-dir target
	@mv $@.build/target/debug/muster $@ && rm -rf $@.build

STACK_RELEASE_FOLDER ?= .muster/stack-$(RELEASE)
stack-update: $(STACK_RELEASE_FOLDER) ## Update, roll back and delete stacks on a local cloud; builds a released stack from Git
	@$(MUSTER) tools stack sql
	@$(MUSTER) with-mysql -- $(VENV_PYTHON) cloud.stack_update $< "$$($(MUSTER) functions)" "$${CARGO_TARGET_DIR:-target}/debug"

.muster/stack-$(RELEASE):
	@git cat-file -e '$(RELEASE)^{commit}' || { echo 'fetch the whole history with `git fetch --unshallow`'; exit 1; }
	@mkdir -p $@.build/release && git archive $(RELEASE) | tar -x -C $@.build
	@cd $@.build && cargo build --locked --workspace --bins --target-dir target && cp template.yaml release
	@cd $@.build && for name in $$(ls functions); do mv target/debug/$$name release; done
	@mv $@.build/release $@ && rm -rf $@.build
