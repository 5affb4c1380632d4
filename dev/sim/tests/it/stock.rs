mod broken;
mod coverage;
mod locked_row;
mod seeds;
