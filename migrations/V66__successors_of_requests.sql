-- A request inherits the objections to the requests that it has replaced, so Muster must find these.
ALTER TABLE operation
  ADD KEY idx_superseded_by (superseded_by);
