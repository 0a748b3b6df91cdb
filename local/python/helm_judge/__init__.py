"""Plays random stories of deploys against `muster`, and lets real Helm and Kustomize judge them. It shares no code with the product."""
