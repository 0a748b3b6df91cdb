-- The list of the commits by hand reads only their rows. The rows of requests have no seen_at.
ALTER TABLE value_change
  ADD KEY idx_value_seen (seen_at);
