mod broken;
mod coverage;
mod locked_row;
mod month;
mod seeds;
