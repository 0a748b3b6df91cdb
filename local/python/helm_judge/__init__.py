"""Plays random stories of deploys against `muster`, and lets real Helm judge them. It shares no code with the product."""
