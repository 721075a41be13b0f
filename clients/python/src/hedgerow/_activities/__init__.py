"""The declaration of activities, and their attempts. src/actors/activities/DESIGN.md has the rules."""
