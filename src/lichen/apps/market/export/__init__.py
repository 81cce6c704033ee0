"""The market for other programs: JSON-LD, CSV and iCalendar; see docs/explanation/market.md."""
