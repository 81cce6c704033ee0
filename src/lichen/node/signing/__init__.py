"""Whether the own key may sign: the rules, the gate that applies them, and their wording."""
