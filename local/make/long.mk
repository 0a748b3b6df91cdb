# The long runs: races, faults, random histories and mutants. `make proof` calls most of them.

.PHONY: gitea-races review-races storm sweeps crowd soak histories helm-judge renames new-files plans mutants crash-matrix close-races fuzz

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

# SEEDS=7 plays one story. SEEDS=0..300 plays 300, in 20 minutes or more on two cores. ARGS=--verbose also prints the stories that pass.
SEEDS ?= 0..20
helm-judge: ## Play random stories of promotions and rollbacks, and let real Helm and Kustomize judge each step; some minutes
	@cargo build --quiet --workspace --bin muster --bin local
	@helm=$$($(MUSTER) helm) && kustomize=$$($(MUSTER) kustomize) && \
		$(PYTHON) helm_judge --muster "$${CARGO_TARGET_DIR:-target}/debug/muster" --helm "$$helm" --kustomize "$$kustomize" --seeds $(SEEDS) $(ARGS)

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

# ARGS=pack runs one target.
fuzz: ## Give generated inputs to the reader of Git packs and to the editor, each for FUZZ_S seconds (600)
	@$(PYTHON) interfaces.fuzz $(ARGS)
