-- The list of commits by hand reads all keys of a commit, also if Muster has found them at different times.
ALTER TABLE value_change
  ADD KEY idx_value_commit (commit_sha);
