/// Change of the stored rows and columns that makes an image upright: tag 274 of EXIF.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Orientation {
    /// 1: as stored.
    #[default]
    Upright = 1,
    /// 2: left and right are exchanged.
    Mirrored,
    /// 3: half a turn.
    Inverted,
    /// 4: top and bottom are exchanged.
    Flipped,
    /// 5: rows and columns are exchanged.
    Transposed,
    /// 6: a quarter turn clockwise.
    Clockwise,
    /// 7: rows and columns are exchanged, then half a turn.
    Transverse,
    /// 8: a quarter turn counter-clockwise.
    Counterclockwise,
}

impl Orientation {
    const ALL: [Self; 8] = [
        Self::Upright,
        Self::Mirrored,
        Self::Inverted,
        Self::Flipped,
        Self::Transposed,
        Self::Clockwise,
        Self::Transverse,
        Self::Counterclockwise,
    ];

    /// Returns the orientation for a value of the tag, 1 to 8.
    pub fn from_tag(tag: u16) -> Option<Self> {
        Self::ALL.get(usize::from(tag).checked_sub(1)?).copied()
    }

    /// Returns whether rows become columns.
    pub fn transposes(self) -> bool {
        self as u8 >= 5
    }

    /// Returns whether the stored columns are read from right to left.
    pub(crate) fn reads_leftwards(self) -> bool {
        matches!(
            self,
            Self::Mirrored | Self::Inverted | Self::Transverse | Self::Counterclockwise
        )
    }

    /// Returns whether the stored rows are read from bottom to top.
    pub(crate) fn reads_upwards(self) -> bool {
        matches!(
            self,
            Self::Inverted | Self::Flipped | Self::Clockwise | Self::Transverse
        )
    }
}
