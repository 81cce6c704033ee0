"""Reports of experiments: one HTML file with plots and tables."""
